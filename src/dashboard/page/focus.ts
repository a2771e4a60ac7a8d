/** Keeps the keyboard's focus near its button when that button has gone, or has become that of another row. */

export type Place = Readonly<{ element: HTMLElement; row: string; section: Element | null }>;

const ROW_KINDS = ['group', 'node', 'volume', 'code', 'dismiss'];

/** Null if no element has the focus. */
export function focusedPlace(): Place | null {
  const element = document.activeElement;
  if (!(element instanceof HTMLElement) || element === document.body) return null;
  return { element, row: rowOf(element), section: element.closest('section') };
}

/** Prefers the element itself, then the first button of its row, then the heading of its section. */
export function returnTo({ element, row, section }: Place): void {
  const isSame = element.isConnected && rowOf(element) === row;
  if (isSame && document.activeElement === element) return;
  const buttons = [...(section ?? byMain()).querySelectorAll('button')];
  const heading = section?.checkVisibility() ? section.querySelector('h2') : null;
  const near = buttons.find((button) => row !== '' && rowOf(button) === row);
  const target = isSame ? element : (near ?? heading ?? byMain());
  if (target.tabIndex < 0) target.tabIndex = -1;
  target.focus({ preventScroll: true });
}

function byMain(): HTMLElement {
  return document.querySelector('main') ?? document.body;
}

/** The name of the group, node, volume or alert that a button is about. */
function rowOf({ dataset }: HTMLElement): string {
  return ROW_KINDS.map((kind) => dataset[kind] ?? '').join('');
}
