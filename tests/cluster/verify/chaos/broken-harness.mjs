// Loaded into `sekali chaos`. The part of the harness that the query of its URL names then throws.

import { Recorder } from '../../../../cluster/verify/chaos/recorder.ts'
import { Workload } from '../../../../cluster/verify/chaos/workload.ts'

const PARTS = { worker: [Recorder, 'taken'], client: [Workload, 'topic'] }
const [part, method] = PARTS[new URL(import.meta.url).search.slice(1)]
part.prototype[method] = () => {
  throw new Error('planted')
}
