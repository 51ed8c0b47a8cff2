/**
 * Estimates how much stack V8 needs to parse and run a generated statement, by scanning its
 * brackets, commas and assignments. That gives the same figure on every node, unlike V8's real use.
 */

export interface StackUse {
  /** An upper limit for the registers in which the interpreter keeps intermediate values. */
  readonly registers: number;
  /** Stack space for V8's parser, which is lazy, and may therefore run at any call. */
  readonly parserBytes: number;
}

/** The parser's stack space for each open bracket, and for each assignment in a chain. */
const bracketBytes = 700;
const assignmentBytes = 250;
/** Registers for a call's function, or for the array and index of an access or assignment. */
const operandRegisters = 2;
/** Registers for a `yield*`, which the scan recognizes by its asterisk. */
const yieldRegisters = 8;

interface Bracket {
  /** Each argument of a call takes a register, while the elements of an array share one. */
  readonly isCall: boolean;
  readonly registers: number;
  readonly parserBytes: number;
  commas: number;
  readonly outer: Bracket | null;
}

export function stackUseOf(js: string): StackUse {
  let inner = null as Bracket | null;
  let registers = 0;
  let parserBytes = 0;
  let mostRegisters = 0;
  let mostParserBytes = 0;
  for (let at = 0, { length } = js; at < length; at++) {
    const code = js.charCodeAt(at);
    // Most characters are lower-case letters, which don't affect the estimate.
    if (code > 0x5d) continue;
    switch (code) {
      case 0x22: // "
        at = endOfString(js, at);
        continue;
      case 0x28: // (
      case 0x5b: // [
        inner = { isCall: code === 0x28, registers, parserBytes, commas: 0, outer: inner };
        registers += operandRegisters;
        parserBytes += bracketBytes;
        break;
      case 0x29: // )
      case 0x5d: // ]
        registers = inner!.registers;
        parserBytes = inner!.parserBytes;
        inner = inner!.outer;
        continue;
      case 0x2c: // ,
        registers = inner!.registers + operandRegisters + (inner!.isCall ? ++inner!.commas : 0);
        parserBytes = inner!.parserBytes + bracketBytes;
        break;
      case 0x3d: // =
        registers += operandRegisters;
        parserBytes += assignmentBytes;
        break;
      case 0x2a: // *
        registers += yieldRegisters;
        break;
      case 0x3b: // ;
        registers = 0;
        parserBytes = 0;
        continue;
      default:
        continue;
    }
    if (registers > mostRegisters) mostRegisters = registers;
    if (parserBytes > mostParserBytes) mostParserBytes = parserBytes;
  }
  return { registers: mostRegisters, parserBytes: mostParserBytes };
}

/** Returns the position of the closing quote. */
function endOfString(js: string, start: number): number {
  let end = js.indexOf('"', start + 1);
  while (isEscaped(js, end)) end = js.indexOf('"', end + 1);
  return end;
}

function isEscaped(js: string, at: number): boolean {
  let backslashes = 0;
  while (js[at - backslashes - 1] === '\\') backslashes++;
  return backslashes % 2 === 1;
}
