// fast-check, which draws its cases from the seed of the run.

import * as fc from 'fast-check'
import { SEED } from './volume.ts'

fc.configureGlobal({ seed: SEED })

export default fc
