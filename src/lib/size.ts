/** Sizes as text, in binary units with one decimal: `1.5 GiB`. */
export function sizeText(bytes: number): string {
  const units = ['KiB', 'MiB', 'GiB', 'TiB'];
  const at = Math.max(
    0,
    units.findLastIndex((_unit, at) => bytes >= 1_024 ** (at + 1)),
  );
  return `${(bytes / 1_024 ** (at + 1)).toFixed(1)} ${units[at]}`;
}
