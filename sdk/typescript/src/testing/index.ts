// "troupe/testing": runs real nodes and workers for a test.

export { TestCluster, type TestClusterOptions } from "./cluster.js";
export type { TestProcess } from "./process.js";
