// A harness causes outages on purpose and reports them itself, so its clients do not warn of them.

export const QUIET = { onWarning(): void {} }
