/** Estimates from generated JavaScript how much of the stack V8 needs to parse it and to run it. */

export interface StackUse {
  /** An upper limit for the registers in which the interpreter keeps intermediate values. */
  readonly registers: number;
  /** The stack space of the parser, which V8 may call at any call of a function. */
  readonly parserBytes: number;
}

const bracketBytes = 700;
const assignmentBytes = 250;
/** A call needs its function, and an element or an assignment its array and the index. */
const operandRegisters = 2;
const yieldRegisters = 8;

interface Bracket {
  /** Each argument of a call takes a register, while the elements of an array share one. */
  readonly isCall: boolean;
  readonly registers: number;
  readonly parserBytes: number;
  commas: number;
}

export function stackUseOf(js: string): StackUse {
  const open: Bracket[] = [];
  const most = { registers: 0, parserBytes: 0 };
  let registers = 0;
  let parserBytes = 0;
  for (let at = 0; at < js.length; at++) {
    const char = js[at];
    if (char === '"') at = endOfString(js, at);
    else if (char === '(' || char === '[') {
      open.push({ isCall: char === '(', registers, parserBytes, commas: 0 });
      registers += operandRegisters;
      parserBytes += bracketBytes;
    } else if (char === ')' || char === ']') ({ registers, parserBytes } = open.pop()!);
    else if (char === ',') {
      const inner = open.at(-1)!;
      registers = inner.registers + operandRegisters + (inner.isCall ? ++inner.commas : 0);
      parserBytes = inner.parserBytes + bracketBytes;
    } else if (char === '=') {
      registers += operandRegisters;
      parserBytes += assignmentBytes;
    } else if (char === '*') registers += yieldRegisters;
    else if (char === ';') {
      registers = 0;
      parserBytes = 0;
    }
    if (registers > most.registers) most.registers = registers;
    if (parserBytes > most.parserBytes) most.parserBytes = parserBytes;
  }
  return most;
}

function endOfString(js: string, start: number): number {
  let at = start + 1;
  while (js[at] !== '"') at += js[at] === '\\' ? 2 : 1;
  return at;
}
