// `sekali publish`, for the programs that start it by this path.

import './commands/publish.ts'
