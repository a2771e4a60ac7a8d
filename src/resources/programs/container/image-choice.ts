/**
 * Chooses the image that a container starts from.
 *
 * Until an image has had the data, that is the one which the tag names on this node. Afterwards it is the pinned one
 * (`cluster/image-pin.ts`), wherever the tag has moved. A node that lacks the pinned image pulls it by its digest.
 * The one exception is an operator's restart after a pull on the owner.
 */
import { type ImagePin, isSameImage } from '../../../cluster/image-pin.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import { type ImageRecord, OK, type Outcome } from '../../agent.ts';
import { failed, outcomeOf } from '../../outcome.ts';
import { engineOf } from './engines.ts';
import { ImageSupply } from './image-supply.ts';
import { ASK_TIMEOUT_MS, byDigest, type Image, inspectorOf } from './inspection.ts';
import { judgeVolumes, type Subject } from './stranded.ts';

type Options = { readonly clock: Clock; readonly log: (line: string) => void };
type Container = Subject & { readonly name: string };

/** Resolves with the name for the engine's `run`, once the log knows that this image gets the data. */
export type Launch = (signal: AbortSignal) => Promise<string>;

export class ImageChoice {
  readonly #options: Options;
  readonly #supplies = new Map<string, ImageSupply>();
  readonly #flights = new SingleFlight<Outcome>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** What `Engine.info` printed last. */
  infoFor(container: Container): string {
    return this.#tagged(container).info;
  }

  /** For a standby. It answers from the last look at the engine, and begins a pull of what is missing. */
  async check(container: Container): Promise<Outcome> {
    const [tagged, pin] = [this.#tagged(container), pinOf(container)];
    // The tag may have moved in the registry, so it is only the last resort for a pinned image.
    const pullsTag = pin === null || this.#pinned(container, pin).hasPullFailed;
    const seen = await (pullsTag ? tagged.check() : tagged.recall());
    const chosen = await this.#choose(container, pin, seen, 'check');
    return 'status' in chosen ? chosen : OK;
  }

  /** Before an operator's command. It may be a restart, so an image that was pulled for it must fit too. */
  async obtain(container: Container): Promise<Outcome> {
    const [tagged, pin] = [this.#tagged(container), pinOf(container)];
    const chosen = await this.#choose(container, pin, await tagged.inspect(), 'obtain');
    if ('status' in chosen) return chosen;
    const { found } = tagged;
    const mayRenew = pin !== null && found !== null && isPulledSince(pin, found, container);
    return mayRenew ? await judgeVolumes(found.volumes, container) : OK;
  }

  /** For a start. It reads the tag again, and waits for a pull. */
  async require(container: Container): Promise<Launch | Outcome> {
    const [tagged, record] = [this.#tagged(container), recordOf(container)];
    const pin = record?.pin ?? null;
    const seen = await tagged.refresh();
    const ofTag = tagged.found;
    const image = await this.#choose(container, pin, seen, 'require');
    if ('status' in image) return image;
    const { id, digests } = pin !== null && isSameImage(pin, image) ? pin : image;
    const passed = ofTag !== null && !isSameImage(ofTag, image) && { passedOver: ofTag.id };
    return async (signal) => {
      const reference = await image.hold();
      await record?.commit({ id, digests, ...passed }, signal);
      return reference;
    };
  }

  /** Why the container may not be what the operator expects. Null: the last launch has followed the tag. */
  whyTagIsIgnored(container: Container): string | null {
    const [tagged, pin] = [this.#tagged(container), pinOf(container)];
    if (pin?.passedOver === undefined) return null;
    tagged.glance();
    return tagged.found === null || isSameImage(pin, tagged.found)
      ? null
      : differenceText(container, pin, tagged.found);
  }

  /** Pins the image of a container that has started before the log could do so. It does not wait for the engine. */
  pinRunning(container: Container, name: string): void {
    const record = recordOf(container);
    if (record?.pin !== null) return;
    const work = async (signal: AbortSignal): Promise<Outcome> => {
      const image = (await inspectorOf(container.parameters).container(name))?.image;
      if (!image) return OK;
      await image.hold();
      await record.commit({ id: image.id, digests: image.digests }, signal);
      return OK;
    };
    // After a failure, the next monitor tries again.
    const bounded = { clock: this.#options.clock, timeoutMs: ASK_TIMEOUT_MS, work, late: () => OK };
    void this.#flights.ask(name, () => outcomeOf(() => withDeadline(bounded)));
  }

  /** A start has failed, so the engine is asked again. */
  forget(container: Container): void {
    const pin = pinOf(container);
    this.#tagged(container).forget();
    if (pin !== null) this.#pinned(container, pin).forget();
  }

  /** `seen` is the engine's answer about the tag. `how` gets an image that this answer has not found. */
  async #choose(
    container: Container,
    pin: ImagePin | null,
    seen: Outcome,
    how: 'check' | 'obtain' | 'require',
  ): Promise<Image | Outcome> {
    if (seen.status !== 0 && seen.code !== 'IMAGE_MISSING') return seen;
    const tagged = this.#tagged(container);
    const ofTag = tagged.found;
    const followsTag = pin === null || (ofTag !== null && allows(pin, ofTag, container));
    const supply = followsTag ? tagged : this.#pinned(container, pin);
    const outcome = followsTag && ofTag !== null ? OK : await supply[how]();
    if (outcome.code === 'IMAGE_MISSING' && pin !== null && ofTag !== null)
      return failed('IMAGE_DIFFERS', differenceText(container, pin, ofTag));
    if (outcome.status !== 0) return outcome;
    const image = supply.found;
    if (image === null) return failed('IMAGE_MISSING', container.parameters.image);
    const verdict = await judgeVolumes(image.volumes, container);
    return verdict.status === 0 ? image : verdict;
  }

  #tagged(container: Container): ImageSupply {
    const { image } = container.parameters;
    return this.#supply(container, { image, references: [image], sources: [image] });
  }

  #pinned(container: Container, { id, digests }: ImagePin): ImageSupply {
    const { image } = container.parameters;
    const sources = digests.map((digest) => byDigest(image, digest));
    const names = { image: `${image} as ${id}`, references: [id, ...sources], sources };
    return this.#supply(container, names);
  }

  #supply(
    { parameters }: Container,
    names: { image: string; references: readonly string[]; sources: readonly string[] },
  ): ImageSupply {
    const tools = () => ({ engine: engineOf(parameters), inspector: inspectorOf(parameters) });
    const make = () => new ImageSupply({ ...this.#options, ...tools(), ...names });
    return this.#supplies.getOrInsertComputed(`${parameters.engine} ${names.image}`, make);
  }
}

function recordOf({ dataRecords, name, parameters }: Container): ImageRecord | null {
  return dataRecords?.imageRecord?.(name, parameters.image) ?? null;
}

function pinOf(container: Container): ImagePin | null {
  return recordOf(container)?.pin ?? null;
}

function allows(pin: ImagePin, ofTag: Image, container: Container): boolean {
  return isSameImage(pin, ofTag) || (pin.mayRenew === true && isPulledSince(pin, ofTag, container));
}

/** Whether this node has made the last launch, and its tag has moved since. */
function isPulledSince(pin: ImagePin, ofTag: Image, { node }: Container): boolean {
  return pin.node === node && !isSameImage(pin, ofTag) && ofTag.id !== pin.passedOver;
}

function differenceText({ parameters }: Container, pin: ImagePin, ofTag: Image): string {
  const short = (id: string) => id.replace(/^\w+:(.{12}).*/, '$1');
  return `the image ${short(pin.id)} has had the data, but ${parameters.image} names ${short(ofTag.id)} here`;
}
