// One member of a JSON object is cut out, and all other bytes stay as they are.

import { expect, test } from 'vitest'
import { cutField } from '../../../../node/front/ingest/cut-field.ts'

test.each([
  ['{"a":1,"publish":[1.0],"b":2}', '[1.0]', '{"a":1,"b":2}'],
  ['{"a":1,"pub\\u006cish":[1.0]}', '[1.0]', '{"a":1}'],
  ['{"a":"\\n"}', undefined, '{"a":"\\n"}'],
  ['{"a": 1}', undefined, '{"a": 1}'],
])('in %s the field is %s, and the rest is %s', (body, field, others) => {
  const { rest, text } = cutField(Buffer.from(body), 'publish')

  expect(text?.toString()).toBe(field)
  expect(rest.toString()).toBe(others)
})
