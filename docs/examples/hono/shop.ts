// What the server and the worker share.

import postgres from 'postgres'
import { Sekali } from 'sekali-client'
import { z } from 'zod'

export const sql = postgres(process.env.DATABASE_URL!, { onnotice: () => {} })
export const sekali = new Sekali({ nodes: process.env.SEKALI_NODES })

export const Payment = z.object({ amount: z.int().positive() })
export const payments = sekali.topic('payments', Payment)
