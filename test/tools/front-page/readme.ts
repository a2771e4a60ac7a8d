/**
 * Fills the generated parts of the README. A sample is a code block whose fence says `sample=NAME`, and a figure stands
 * between `<!-- NAME -->` and `<!-- / -->`. Neither marker shows on the rendered page.
 */

export type Generated = {
  readonly samples: Readonly<Record<string, string>>;
  readonly figures: Readonly<Record<string, string>>;
};

/** @throws Error if the page has no place for one of the parts */
export function fillReadme(page: string, { samples, figures }: Generated): string {
  let filled = page;
  const replace = (name: string, pattern: RegExp, text: string): void => {
    if (filled.search(pattern) < 0) throw new Error(`README.md has no place for "${name}"`);
    filled = filled.replace(pattern, () => text);
  };
  for (const [name, text] of Object.entries(samples)) {
    const block = new RegExp(`(?<=^\`\`\`\\w+ sample=${name}\\n).*?(?=^\`\`\`$)`, 'ms');
    replace(name, block, `${text.trim()}\n`);
  }
  for (const [name, text] of Object.entries(figures))
    replace(name, new RegExp(`(?<=<!-- ${name} -->).*?(?=<!-- / -->)`, 'g'), text);
  return filled;
}
