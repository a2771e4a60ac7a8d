/**
 * The page's entry point. It asks for the facts after each event. Silence and round trips change without events, so it
 * also asks every second. While the facts stay the same, it draws only what moves with time.
 */

import { messageOf } from '../../lib/error.ts';
import type { LatencyStatus } from '../../operator/api/operator.ts';
import { follow, signIn, signOut } from './daemon.ts';
import { tell } from './dialog.ts';
import { byId, type Child, disable, h, show, showInSight } from './dom.ts';
import { type Bearings, type Facts, loadBearings, loadFacts, loadLatencies } from './facts.ts';
import { resumeNotices, startNotices } from './notices.ts';
import { act } from './orders.ts';
import { type Choice, Records } from './records.ts';
import { followTheme } from './theme.ts';
import { groupsView } from './view-groups.ts';
import { grafanaView, historyView } from './view-history.ts';
import { lostHeadline, lostView, noMajorityView, unknownHeadline } from './view-lost.ts';
import { nodesView } from './view-nodes.ts';
import { groupsOnAxis, ownerRows } from './view-owners.ts';
import { alertsView, type Headline, headline, lastView } from './view-verdict.ts';
import { volumesView } from './view-volumes.ts';

const EVERY_MS = 1_000;
/** Events come in bursts. One request serves a whole burst. */
const SETTLE_MS = 80;
const FIRST_CHOICE: Choice = { period: 'month', chart: '' };
const SIGNED_OUT = ['SIGN_IN_NEEDED', 'DASHBOARD_LINK'];

let facts: Facts | null = null;
/** Stands in for the facts if the daemon was down when the page was loaded. */
let bearings: Bearings | null = null;
let latencies: readonly LatencyStatus[] = [];
let trouble: Error | null = null;
let events: AbortController | null = null;
let isLoading = false;
/** Something has changed during a load, so another one follows. */
let isDue = false;
const records = new Records();
const opened = new Map<string, Choice>();

/** The heading, and below it what to do if this node cannot tell the state. */
function verdictView(lostForMs: number): readonly [Headline, readonly Child[]] {
  if (facts === null)
    return [
      unknownHeadline(bearings, trouble),
      bearings && trouble ? lostView(bearings.members, trouble) : [],
    ];
  const { data } = facts.status;
  if (trouble !== null) return [lostHeadline(facts, lostForMs), lostView(data.members, trouble)];
  return [headline(facts), data.quorate ? [] : noMajorityView(data)];
}

function draw(): void {
  const asksPassword = trouble?.name === 'SIGN_IN_NEEDED';
  const lostForMs = facts && trouble ? Math.max(1, Date.now() - facts.atMs) : 0;
  const [{ tone, title, text }, way] = verdictView(lostForMs);
  byId('sign-in').hidden = !asksPassword;
  byId('verdict').hidden = asksPassword;
  byId('verdict').className = tone;
  show(byId('verdict'), h('h2', {}, title), h('p', {}, text), ...way);
  document.title = `${asksPassword ? 'Sign in' : title} · Holdfast`;
  byId('cluster').hidden = facts === null || SIGNED_OUT.includes(trouble?.name ?? '');
  // Old facts must not look like the present.
  byId('cluster').classList.toggle('outdated', lostForMs > 0);
  const user = (facts ?? bearings)?.user;
  byId('account').hidden = user === undefined || location.protocol !== 'https:';
  show(byId('user'), user?.name ?? '');
  if (facts === null) return;
  resumeNotices(facts);
  show(byId('cluster-name'), facts.status.clusterId);
  show(byId('dangers'), alertsView(facts));
  show(byId('last'), ...lastView(facts));
  show(byId('groups'), ...groupsView(facts, records, opened));
  byId('owners-section').hidden = facts.status.data.groups.length === 0;
  show(byId('owners'), ...ownerRows(facts, records, lostForMs).map(({ view }) => view()));
  byId('volumes-section').hidden = !facts.status.data.volumes?.length;
  show(byId('volumes'), ...volumesView(facts, records, opened));
  drawNodes(facts);
  show(byId('history'), historyView(facts.history, null));
  show(byId('grafana'), grafanaView(facts.grafana.data));
  if (lostForMs > 0) disableRequests();
}

function drawNodes(shown: Facts): void {
  show(byId('nodes'), ...nodesView(shown, latencies, byId('nodes').clientWidth));
}

/** The bars move with the axis. With many groups, those out of sight would take most of the page's time. */
function moveBars(): void {
  if (facts !== null && trouble === null) showInSight(byId('owners'), ownerRows(facts, records, 0));
}

/** Each button but those that open a group needs an answer. The next `draw` enables them again. */
function disableRequests(): void {
  for (const button of byId('cluster').querySelectorAll('button'))
    if (button.dataset['action'] !== 'open') disable(button, 'This node does not answer.');
}

async function refresh(): Promise<void> {
  isDue ||= isLoading;
  if (isLoading) return;
  [isLoading, isDue] = [true, false];
  let hasNewRecords = false;
  const drawn = trouble === null ? facts?.status : undefined;
  try {
    const loaded = await loadFacts(facts);
    hasNewRecords = await records.update(loaded, groupsOnAxis(loaded, byId('owners')), opened);
    [facts, trouble] = [loaded, null];
  } catch (error) {
    trouble = error as Error;
    const isSignedOut = SIGNED_OUT.includes(trouble.name);
    // A reload leaves nothing of the ended session in the page.
    if (isSignedOut && (facts ?? bearings) !== null) location.reload();
    if (!isSignedOut && facts === null) bearings ??= await loadBearings();
  }
  isLoading = false;
  if (facts !== null && trouble === null && facts.status === drawn && !hasNewRecords) {
    moveBars();
    drawNodes(facts);
  } else draw();
  if (isDue && trouble === null) setTimeout(refresh, SETTLE_MS);
}

/** Shows a choice of the reader at once, and loads the record that it needs. */
function choose(name: string, choice: Choice | null): void {
  if (choice === null) opened.delete(name);
  else opened.set(name, choice);
  draw();
  void refresh();
}

async function tick(): Promise<void> {
  if (SIGNED_OUT.includes(trouble?.name ?? '')) return;
  await refresh();
  // A browser has only six connections for all its tabs, so a hidden tab gives its stream up.
  if (trouble !== null || document.hidden) return events?.abort();
  if (events === null) void listen();
  latencies = await loadLatencies();
}

async function listen(): Promise<void> {
  events = new AbortController();
  // The next tick reports a failure, and connects again.
  await follow(() => setTimeout(refresh, SETTLE_MS), events.signal).catch(() => undefined);
  events = null;
}

function clicked({ target }: Event): void {
  const data = (target as Element).closest<HTMLElement>('button[data-action]')?.dataset;
  // It needs no daemon, and the browser forgets the session even if the dashboard does not answer.
  if (data?.['action'] === 'sign-out') return void signOut().finally(() => location.reload());
  if (data === undefined || facts === null) return;
  const { action, group = '' } = data;
  if (action === 'open') choose(group, opened.has(group) ? null : FIRST_CHOICE);
  else act(facts, data).catch((error) => tell('That failed', h('pre', {}, messageOf(error))));
}

async function start(): Promise<void> {
  followTheme(byId('theme') as HTMLSelectElement);
  startNotices();
  document.addEventListener('click', clicked);
  window.addEventListener('resize', draw);
  window.addEventListener('beforeprint', draw);
  window.addEventListener('scroll', moveBars);
  window.addEventListener('scrollend', refresh);
  byId('cluster').addEventListener('change', ({ target }) => {
    const { name, value, dataset } = target as HTMLSelectElement;
    choose(name, { ...FIRST_CHOICE, ...opened.get(name), [String(dataset['choice'])]: value });
  });
  byId('sign-in').addEventListener('submit', (event) => {
    event.preventDefault();
    signIn(Object.fromEntries(new FormData(event.target as HTMLFormElement))).then(
      () => location.reload(),
      (error) => show(byId('sign-in-error'), messageOf(error)),
    );
  });
  const token = new URLSearchParams(location.search).get('token');
  history.replaceState(null, '', '/');
  // A browser that follows its link again still has its session. Others get the refusal from the first tick.
  if (token !== null) await signIn({ token }).catch(() => undefined);
  setInterval(tick, EVERY_MS);
  await tick();
}

void start();
