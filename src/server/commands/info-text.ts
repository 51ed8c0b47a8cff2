/** Formats a section of INFO. Few values change between calls, so the other lines are reused. */
import { bytesOfSetting } from '../../settings/settings-access.js';
import type { InfoFields } from '../extension.js';

const nonAscii = /[\u0080-\uffff]/;

export class SectionText {
  private readonly names: string[] = [];
  private readonly values: (string | number)[] = [];
  private readonly lines: string[] = [];
  private text: string | null = null;

  constructor(private readonly title: string) {}

  /** Returns the section with one character per byte. */
  format(fields: InfoFields): string {
    const { names, values, lines, title } = this;
    let at = 0;
    for (const field of fields) {
      if (values[at] !== field[1] || names[at] !== field[0]) this.replace(at, field[0], field[1]);
      at++;
    }
    if (at < lines.length) {
      names.length = values.length = lines.length = at;
      this.text = null;
    }
    this.text ??= `# ${title}\r\n${lines.join('')}`;
    return this.text;
  }

  private replace(at: number, name: string, value: string | number): void {
    const line = `${name}:${value}\r\n`;
    // Errorstats lists error codes, which a script may choose and which are already raw bytes. All
    // other sections hold text.
    const needsEncoding = nonAscii.test(line) && this.title !== 'Errorstats';
    this.names[at] = name;
    this.values[at] = value;
    this.lines[at] = needsEncoding ? bytesOfSetting(line) : line;
    this.text = null;
  }
}
