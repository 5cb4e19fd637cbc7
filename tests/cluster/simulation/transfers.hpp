// transfers: lets the groups of the kind `bank` send each other units, removes them and creates
// them again. bank_ledger.hpp checks each message. Independent of the faults that happen meanwhile.
#pragma once

#include <functional>

#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

/// Creates four banks. Clients then make transfers until verify_transfers().
void start_transfers(cluster& c);

/// Removes one or two banks at once, and usually creates them again. `disturb` starts a fault that
/// passes by itself within eight timeouts.
void replace_banks(cluster& c, const std::function<void()>& disturb);
/// Asks placement, if it is enabled, to move a replica of a bank. It need not succeed.
void move_bank(cluster& c);
/// In a healthy cluster: replaces a new bank while its first message is held up in the sender.
void replace_bank_before_delivery(cluster& c);
/// In a healthy cluster: leaves a removal unfinished, which the operator's remedy must end.
void abandon_removal(cluster& c);

/// In a healthy cluster: each message is received or returned, the queues are empty, and no unit is
/// lost or made.
void verify_transfers(cluster& c);

}  // namespace troupe::simulated
