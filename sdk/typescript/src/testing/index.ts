// "troupe/testing": runs an app for a test, in a simulation or on real processes.

export { checkRuns, type StuckRun } from "./check-runs.js";
export { TestCluster, type TestClusterOptions } from "./cluster.js";
export { explore, type ExploreOptions } from "./explorer/explore.js";
export type { CallResult, Trial } from "./explorer/trial.js";
export type { TestProcess } from "./process.js";
export type { Stub, StubAttempt } from "./simulation/faults.js";
export {
  Simulation, type SimulatedWorkerOptions, type SimulationOptions,
} from "./simulation/simulation.js";
export type { SimulatedWorker } from "./simulation/worker.js";
