// testing: everything needed to test processors and durable actors. Independent of test frameworks.
//
//   test_replica          one processor without a cluster; link troupe::troupe
//   testing::simulation   a cluster on one thread in virtual time; link troupe::testing
//   testing::processes    a cluster of real processes, with the same methods; likewise
//   testing::check_runs   replays exported runs of workflows against the current code; likewise
#pragma once

#include "troupe/check_runs.hpp"
#include "troupe/processes.hpp"
#include "troupe/simulation.hpp"
#include "troupe/test_replica.hpp"
