// The build makes this module from lease-thread.ts. As text, it survives a user's bundler.

export const LEASE_SCRIPT: string;
