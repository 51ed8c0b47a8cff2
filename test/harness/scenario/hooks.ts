/** Runs around each test: reports what went wrong in its scenario, and ends what is left. */
import { afterAll, beforeEach } from 'vitest';
import { forgetScenario, newestScenario } from './scenario.js';

beforeEach(({ task, onTestFailed, onTestFinished }) => {
  if (newestScenario()?.isOver === true) forgetScenario();
  newestScenario()?.renewPatience();
  newestScenario()?.story.tell(`test: ${task.name}`);
  onTestFinished(() => {
    const scenario = newestScenario();
    scenario?.renewPatience();
    if (scenario !== null && scenario.failure !== null) throw scenario.failure;
  });
  onTestFailed(() => {
    const story = newestScenario()?.story;
    if (story !== undefined) console.error(`What happened in the scenario:\n${story}`);
  });
});

afterAll(() => {
  const failure = newestScenario()?.failure ?? null;
  forgetScenario();
  if (failure !== null) throw failure;
});
