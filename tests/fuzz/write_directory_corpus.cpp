// The seeds of directory_fuzz.cpp.
#include <vector>

#include "cluster/placement/format/entries.hpp"
#include "cluster/placement/format/report_format.hpp"
#include "tests/fuzz/corpus_writing.hpp"

namespace troupe::fuzz {
namespace {

using namespace placement;

/// Every kind of command, in an order in which each is accepted.
std::vector<placement::command> sample_log() {
  const auto at = [](std::uint64_t index) {
    return generation{raft::term{1}, raft::log_index{index}};
  };
  const node_id third{3};
  const node_list old_voters{node_id{1}, node_id{2}, third};
  const node_list new_voters{node_id{1}, node_id{2}, node_id{4}};
  const group_id shard{10};
  std::vector<placement::command> log;
  for (std::uint64_t node = 1; node <= 4; ++node) {
    log.emplace_back(register_node{node_id{node}, {node, "z", 1, {{"s", {1, 2}}}, {{"s", 2}}}});
  }
  log.insert(log.end(),
             {create_app{"s", 1, {{shard, old_voters}, {group_id{11}, new_voters}}},
              adopt_group{directory_group, "d", raft::make_configuration(new_voters), {}},
              create_group{"g", {group_id{2}, new_voters}}, enable_placement{3, 1},
              move_group{shard, at(5), new_voters}, cancel_move{shard, at(9)}, set_draining{third},
              move_group{shard, at(10), new_voters}, report_converged{shard, at(12), {}},
              confirm_deletion{shard, third, at(12)}, activate_version{"s", 2}, set_down{third},
              reset_after_rescue{new_voters}, recreate_shard{shard, {group_id{12}, new_voters}},
              set_paused{false}, remove_group{group_id{2}}, remove_app{"s"}, remove_node{third}});
  return log;
}

}  // namespace

void write_directory_corpus(const seeds& to) {
  std::string log;
  std::uint64_t time_ms = 0;
  for (const auto& asked : sample_log()) {
    const auto entry = encode_entry(++time_ms, asked);
    log += static_cast<char>(entry.size()) + entry;
  }
  to.add("log", log);
  to.add("entry", encode_entry(1, sample_log().front()));
  to.add("rejection", encode_rejection({}));
  to.add("report", encode_report({{9, 5, {node_id{2}}, 4, {group_id{3}}}, {{}}}));
}

}  // namespace troupe::fuzz
