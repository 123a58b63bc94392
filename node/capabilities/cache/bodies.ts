// Reads the body of POST /cache/set. The cache stores a value as JSON text, whose size is limited.

import type { z } from 'zod'
import { CACHE_VALUE_BYTES_MAX, cacheSetRequestSchema } from '../../../client/contract/api/cache.ts'
import { keepDigits } from '../../../client/contract/api/keep-digits.mjs'
import { SekaliError } from '../../../client/errors.ts'
import type { Reader } from '../../front/admission/reading.ts'
import { readJson } from '../../front/http/json.ts'

type SetRequest = Omit<z.infer<typeof cacheSetRequestSchema>, 'value'> & { readonly text: string }

export const SET_READER: Reader<undefined, SetRequest> = {
  module: import.meta.url,
  name: 'SET_READER',
  read: (body) => {
    try {
      const { value: _, ...asked } = readJson(body, cacheSetRequestSchema, ({ code, path }) =>
        code === 'too_big' && path.length === 0 ? tooLarge(body.length) : null,
      )
      // Only the numbers of the value stay text; `"ttl_ms": 5000.0` is a number.
      const { value } = JSON.parse(new TextDecoder().decode(body), keepDigits)
      return { ...asked, text: textOf(value) }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      throw new SekaliError('invalid_request', 'value: is nested too deeply', { field: 'value' })
    }
  },
}

function textOf(value: unknown): string {
  const text = JSON.stringify(value)
  if (Buffer.byteLength(text) <= CACHE_VALUE_BYTES_MAX) return text
  throw tooLarge(Buffer.byteLength(text))
}

const tooLarge = (bytes: number): SekaliError =>
  new SekaliError('value_too_large', `the value has ${bytes} bytes`, {
    limit: { name: 'cacheValueBytesMax', value: CACHE_VALUE_BYTES_MAX },
  })
