/**
 * Starts the longest files first. In a fresh clone, Vitest goes by size, so these would start last
 * and leave the other cores idle.
 */
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const longest = [
  'test/raft/model-check.slow.test.ts',
  'test/system/cluster/upgrade/released/data.parallel.test.ts',
];

const isLong = ({ moduleId }: TestSpecification) => longest.some((file) => moduleId.endsWith(file));

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}
