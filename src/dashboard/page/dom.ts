/**
 * Builds elements and updates the page. `show` compares a region with its new content and changes only what
 * differs. So the focus and a screen reader's position survive the update every second.
 */
import { focusedPlace, returnTo } from './focus.ts';

export type Child = Node | string;
type Attributes = Readonly<Record<string, string | boolean>>;

/** Makes an element. Strings become text, never markup. `true` sets an attribute, and `false` omits it. */
export function h(tag: string, attributes: Attributes, ...children: readonly Child[]): HTMLElement {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== false) element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...children);
  return element;
}

export type Tone = 'good' | 'warn' | 'bad' | 'off' | 'planned' | 'unknown';

/** A state in words, after a coloured sign. */
export const mark = (tone: Tone, text: string) => h('span', { class: `mark ${tone}` }, text);
export const quiet = (text: string) => h('span', { class: 'quiet' }, text);

/**
 * Makes the buttons of one row. Each has the row's name as hidden text, for screen readers.
 * A `refusal` disables the button. It stays in its place, so that no other button moves under the pointer.
 * It still takes the focus, and a press shows the refusal, because a keyboard and a phone show no tooltip.
 */
export function buttonsFor(kind: 'node' | 'group' | 'volume' | 'code', name: string) {
  return (action: string, label: string, refusal: string | null = null): HTMLElement => {
    const attributes = {
      type: 'button',
      'data-action': action,
      [`data-${kind}`]: name,
      ...(refusal !== null && refusing(refusal)),
    };
    return h('button', attributes, label, h('span', { class: 'visually-hidden' }, ` ${name}`));
  };
}

function refusing(refusal: string): Readonly<Record<string, string>> {
  return { 'aria-disabled': 'true', title: refusal, 'data-refusal': refusal };
}

/** Disables a button as `buttonsFor` does, until the next `show`. */
export function disable(button: Element, refusal: string): void {
  for (const [name, value] of Object.entries(refusing(refusal))) button.setAttribute(name, value);
}

export function byId(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`the page has no element ${id}`);
  return element;
}

/** Makes what is in `region` the same as `wanted`. */
export function show(region: Element, ...wanted: readonly Child[]): void {
  const holder = document.createElement('div');
  holder.append(...wanted);
  const focused = region.contains(document.activeElement) ? focusedPlace() : null;
  matchChildren(region, holder);
  if (focused !== null) returnTo(focused);
}

/** One child of a region. `isCounting`: its text changes as time passes, so it matters also out of sight. */
export type Row = Readonly<{ isCounting: boolean; view(): HTMLElement }>;

/** Updates a region that has these rows already. It builds only the rows in the window, and those that count. */
export function showInSight(region: Element, rows: readonly Row[]): void {
  const isInSight = (element: Element): boolean => {
    const { top, bottom } = element.getBoundingClientRect();
    return bottom > 0 && top < window.innerHeight;
  };
  const isNear = isInSight(region);
  // Each measurement after a change would cost a layout, so all of them come first.
  const due = rows.flatMap((row, at) => {
    const here = region.children[at];
    return here && (row.isCounting || (isNear && isInSight(here))) ? { here, row } : [];
  });
  for (const { here, row } of due) matchNode(here, row.view());
}

function matchChildren(region: Node, wanted: Node): void {
  const all = [...wanted.childNodes];
  for (const [at, next] of all.entries()) {
    const here = region.childNodes[at];
    if (here === undefined) region.appendChild(next);
    else if (!matchNode(here, next)) region.replaceChild(next, here);
  }
  while (region.childNodes.length > all.length) region.lastChild?.remove();
}

/** Updates `here` in place. Returns false if it is another kind of node and must be replaced. */
function matchNode(here: Node, next: Node): boolean {
  if (here.nodeName !== next.nodeName) return false;
  if (here instanceof Text) {
    if (here.data !== next.textContent) here.data = next.textContent ?? '';
    return true;
  }
  if (!(here instanceof HTMLElement) || !(next instanceof HTMLElement)) return false;
  if (here.isEqualNode(next)) return true;
  for (const { name, value } of [...next.attributes]) {
    // The content security policy forbids the attribute, but allows the property.
    if (name === 'style') here.style.cssText = value;
    else if (here.getAttribute(name) !== value) here.setAttribute(name, value);
  }
  for (const { name } of [...here.attributes]) {
    if (!next.hasAttribute(name)) here.removeAttribute(name);
  }
  matchChildren(here, next);
  // An option that was chosen or moved ignores its attribute `selected`.
  if (here instanceof HTMLSelectElement)
    here.selectedIndex = [...here].findIndex((option) => option.hasAttribute('selected'));
  return true;
}
