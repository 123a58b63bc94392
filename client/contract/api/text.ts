// Schemas for texts that must follow one of our rules.

import { z } from 'zod'
import { NAME_CODE_POINTS_MAX } from './limits.ts'
import { nameFault } from './topic.ts'

/** Returns null, or says in a few words what is wrong with a text. */
type Fault = (value: string) => string | null

/** `otherwise`: the message if the value is no string. */
export function checkedText(fault: Fault, otherwise?: string) {
  return z.string(otherwise).superRefine((value, context) => {
    const message = fault(value)
    if (message !== null) context.addIssue({ code: 'custom', message })
  })
}

/** In the API description, the length is in code points. */
export function textSchema(fault: Fault, description: string, minLength = 1) {
  return checkedText(fault).meta({ minLength, maxLength: NAME_CODE_POINTS_MAX, description })
}

/** A name. It must not be empty. */
export function nameSchema(description: string) {
  return textSchema(nameFault, description)
}
