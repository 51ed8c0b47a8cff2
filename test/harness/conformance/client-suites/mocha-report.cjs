/**
 * Hooks for the mocha of a client's suite. They write a line of JSON for each test, with how it
 * ended and which commands the server received during it.
 */
const { appendFileSync, readFileSync } = require('node:fs');
const { connect } = require('node:net');

const { SUITE_REPORT, SUITE_LEAVES } = process.env;
const left = new Set(JSON.parse(readFileSync(SUITE_LEAVES, 'utf8')));
/** How often a title has come. */
const seen = new Map();

/** Returns the server's answer to one command, as it came. */
function ask(command) {
  return new Promise((resolve, reject) => {
    const socket = connect(6379, '127.0.0.1', () => socket.write(`${command}\r\n`));
    let answer = '';
    socket.setEncoding('latin1');
    socket.on('error', reject);
    socket.on('data', (text) => {
      answer += text;
      const length = /^\$(\d+)\r\n/.exec(answer);
      const whole = length === null ? 1 : length[0].length + Number(length[1]) + 2;
      if (!answer.endsWith('\r\n') || answer.length < whole) return;
      socket.destroy();
      resolve(answer);
    });
  });
}

/** Returns the name of the next test with this title, or null if it must be skipped. */
async function begin(title) {
  const nth = (seen.get(title) ?? 0) + 1;
  seen.set(title, nth);
  const name = nth === 1 ? title : `${title} #${nth}`;
  if (left.has(name)) return null;
  await ask('CONFIG RESETSTAT');
  return name;
}

/** `error`: why the test failed, or undefined. */
async function end(test, kind, error) {
  const stats = await ask('INFO commandstats');
  const commands = [...stats.matchAll(/^cmdstat_([^:]+)/gm)].map(([, name]) => name);
  const event = { test, kind, why: String(error?.message ?? error), commands };
  appendFileSync(SUITE_REPORT, `${JSON.stringify(event)}\n`);
}

module.exports.mochaHooks = {
  async beforeEach() {
    const { currentTest: test } = this;
    test.reportName = await begin(test.fullTitle());
    if (test.reportName === null) this.skip();
  },
  async afterEach() {
    const { currentTest: test } = this;
    if (!test.isPending()) await end(test.reportName, test.state ?? 'failed', test.err);
  },
};
