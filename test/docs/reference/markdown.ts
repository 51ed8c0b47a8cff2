/** The parts of which the generated pages consist. */

export function code(text: string): string {
  return `\`${text}\``;
}

export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [heads, heads.map(() => '---'), ...rows].map(line).join('\n');
}

/** Escapes a plain text of the program, so that Markdown shows all its characters. */
export function plain(text: string): string {
  return text.replace(/[*<]/g, '\\$&');
}

export function page(title: string, blocks: readonly string[]): string {
  const origin = '<!-- `npm run docs` writes this page from the program. Do not edit it. -->';
  return `${[`# ${title}`, origin, ...blocks.filter((block) => block !== '')].join('\n\n')}\n`;
}

/** Returns a line with a link to each of these headings. */
export function contents(headings: readonly string[]): string {
  const anchor = (heading: string) => heading.toLowerCase().replace(/[^\w -]/g, '');
  return headings.map((each) => `[${each}](#${anchor(each).replaceAll(' ', '-')})`).join(' · ');
}
