// Properties (fast-check) draw their cases from FC_SEED, which CI takes from the commit. Without it they are the
// same at each run, so that a failure on a developer's machine comes from the developer's change.

import * as fc from 'fast-check'

const { FC_SEED = '1' } = process.env
if (!/^-?\d+$/.test(FC_SEED)) throw new Error(`FC_SEED must be an integer, not "${FC_SEED}"`)

fc.configureGlobal({ seed: Number(FC_SEED) })

export default fc
