// Vitest starts the largest files first. The test of all starts is a small file and takes ten minutes,
// so it would otherwise run alone at the end.

import { BaseSequencer, type TestSpecification } from 'vitest/node'

const isLongest = ({ moduleId }: TestSpecification) => moduleId.endsWith('/data-dir/starts.test.ts')

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]) {
    const sorted = await super.sort(files)
    return [...sorted.filter(isLongest), ...sorted.filter((file) => !isLongest(file))]
  }
}
