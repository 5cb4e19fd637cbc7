// write_corpus DIRECTORY: what the searches begin with: at least one good input of each form, made
// from values, so that the first mutation stands deep in the decoder already.
#include <cstdio>
#include <filesystem>

#include "backup/rules/job_stream.hpp"
#include "codec/control.hpp"
#include "codec/credentials.hpp"
#include "codec/founding.hpp"
#include "codec/frame.hpp"
#include "codec/hello.hpp"
#include "codec/membership.hpp"
#include "codec/replica_report.hpp"
#include "codec/session_codec.hpp"
#include "codec/snapshot_codec.hpp"
#include "nacos/grpc/wire/message_framing.hpp"
#include "nacos/naming/copies/copies_codec.hpp"
#include "nacos/transfer/metadata_list.hpp"
#include "nacos/transfer/zip_packing.hpp"
#include "persistence/database/state_records.hpp"
#include "persistence/replica_record.hpp"
#include "persistence/segments/log_frames.hpp"
#include "persistence/segments/log_records.hpp"
#include "persistence/snapshot.hpp"
#include "tests/codec/channel_samples.hpp"
#include "tests/codec/samples.hpp"
#include "tests/durable/shard/protocol_samples.hpp"
#include "tests/fuzz/corpus_writing.hpp"
#include "tests/fuzz/forms.hpp"

using namespace troupe;

namespace {

using fuzz::seeds;
using raft::log_index;
using raft::node_id;
using raft::term;

void write_frames(const seeds& to) {
  const std::string pieces = {1, 7};
  std::string all = pieces;
  for (int number = 1; number <= 7; ++number) {
    const auto kind = static_cast<codec::frame_kind>(number);
    const std::string body = codec::body_bytes_max_of(kind) == 0 ? "" : "body";
    to.add("kind_" + std::to_string(number), pieces + codec::encode_frame(kind, body));
    all += codec::encode_frame(kind, body);
  }
  to.add("all", all);
}

void write_archives(const seeds& to) {
  const auto list = http::write_metadata_list({{{"dataId", "a"}, {"group", "g"}}});
  to.add("archive",
         http::pack_zip({{"g/a", std::string(1'000, 'a')}, {".metadata.yml", list}}, 0).value());
  to.add("list", list);
  to.add("list_by_hand", "metadata:\n- dataId: 'it''s'\n  desc: \"a\\u00e9\\\n    b\" # c\n");
}

void write_hello(const seeds& to) {
  using form = fuzz::hello_form;
  const codec::hello h{codec::protocol_version, "cluster", node_id{1}, node_id{2}, 3, "h:7101", 99};
  to.add("hello", form::hello, codec::encode(h));
  auto later = h;
  later.protocol = codec::protocol_version + 1;
  to.add("hello_of_another_protocol", form::hello, codec::encode(later));
  to.add("hello_with_credentials", form::hello, codec::encode(h, {"user", "secret"}));
  to.add("reply", form::reply, codec::encode(codec::hello_reply{}));
  to.add("refusal", form::reply,
         codec::encode(codec::hello_reply{error_code::wiped_node, "wiped", "c", node_id{2}, 4, 5}));
}

void write_messages(const seeds& to) {
  std::string all;
  for (const auto& m : samples::every_message()) {
    to.add(std::string(raft::name_of(m)), samples::encoded(m));
    all += samples::encoded(m);
  }
  to.add("all", all);
}

void write_entries(const seeds& to) {
  using form = fuzz::entry_form;
  to.add("no_op", form::entry, samples::encoded(*samples::no_op_entry(6, 11)));
  to.add("data", form::entry, samples::encoded(*samples::make_entry(7, 12, "payload")));
  to.add("bundle", form::entry, samples::encoded(*samples::bundle_entry(7, 14)));
  to.add("peers", form::entry, samples::encoded(*samples::configuration_entry(7, 13)));
  to.add("configuration", form::configuration,
         codec::encode_configuration(samples::joint_configuration()));
  to.add("session", form::session, codec::encode_session({5, 3, 2, 1'700'000'000'000, 0}, "data"));
  to.add("registration", form::session, codec::encode_session({0, 0, 0, 17, 60'000}, ""));
}

void write_channels(const seeds& to) {
  for (const auto& one : samples::channel_samples()) to.add(one.name, one.form, one.encoded);
}

void write_requests(const seeds& to) {
  using form = fuzz::request_form;
  auto second = samples::sample_request();
  second.expected_term.reset();
  to.add("requests", form::requests,
         samples::encoded(samples::sample_request()) + samples::encoded(second));
  to.add("replies", form::replies, samples::encoded(samples::sample_reply()));
}

void write_membership(const seeds& to) {
  using form = fuzz::membership_form;
  to.add("book", form::book, codec::encode_book({{node_id{1}, "h:1", 0}, {node_id{4}, "h:2", 77}}));
  to.add("change", form::change,
         codec::encode_change({raft::joint_transition::explicit_leave,
                               {{raft::change_kind::add_learner, node_id{4}, "h:2"},
                                {raft::change_kind::remove, node_id{1}, ""}}}));
  to.add(
      "roster", form::roster,
      codec::encode_roster({{node_id{1}, {"h:1", 0, 5, false}}, {node_id{9}, {"", 3, 0, true}}}));
  codec::founding_state state{.is_complete = true};
  state.groups[raft::group_id{7}] = {
      0, codec::founding{{{node_id{1}, 5, true}}, 0, true}, {}, 9, true, true};
  to.add("foundings", form::foundings, codec::encode_founding_state(state));
  to.add("peer_report", form::peer_report,
         codec::encode_peer_report({node_id{1}, "h:1", {{node_id{3}, "h:3", 2}}, 4, 5, "x"}));
}

void write_snapshots(const seeds& to) {
  using form = fuzz::snapshot_form;
  const persistence::snapshot_manifest manifest{
      raft::group_id{7},
      {log_index{40}, term{6}, samples::joint_configuration()},
      {{"000001.sst", 4'096, 0x0123456789abcdef}, {"own.sst", 0, 0}}};
  const auto record = persistence::encode_manifest(manifest);
  constexpr std::size_t seal_bytes = 8;
  to.add("manifest", form::manifest, record);
  to.add("manifest_body", form::manifest_body, record.substr(0, record.size() - seal_bytes));
  for (const auto step :
       {codec::snapshot_step::begin, codec::snapshot_step::chunk, codec::snapshot_step::finish}) {
    to.add("part_" + std::to_string(static_cast<int>(step)), form::part,
           codec::encode_part({step, 7, "own.sst", 4'096, raft::bytes(std::string("abc"))}));
  }
}

void write_state_records(const seeds& to) {
  using form = fuzz::state_record_form;
  using namespace persistence;
  // The harness seals what it is given.
  const auto add = [&](const std::string& name, form f, const std::string& sealed) {
    to.add(name, f, std::string_view(sealed).substr(0, sealed.size() - 8));
  };
  add("applied_point", form::applied_point, encode_applied_point("", {log_index{9}, term{7}}));
  add("applied_configuration", form::applied_configuration,
      encode_applied_configuration("", {log_index{9}, samples::joint_configuration()}));
  add("generation", form::generation, encode_generation("", log_index{9}));
}

void write_log(const seeds& to) {
  using form = fuzz::log_form;
  using namespace persistence;
  const raft::group_id group{7};
  const raft::snapshot_point point{log_index{9}, term{6}, samples::joint_configuration()};
  const auto entry = [](std::uint64_t index) { return samples::make_entry(7, index, "payload"); };
  std::string begun;
  append_point(log_record::point, group, point, begun);
  append_hard_state(group, {term{7}, node_id{3}}, begun);
  append_run(log_record::entries, group, log_index{10}, term{7}, 2, begun);
  append_run_entry(*entry(10), begun);
  append_run_entry(*samples::configuration_entry(7, 11), begun);
  to.add("begun", form::frame, begun);
  std::string copied;
  append_run(log_record::copies, group, log_index{10}, term{7}, 1, copied);
  append_run_entry(*entry(10), copied);
  append_begin(2, copied);
  to.add("copied", form::frame, begun + copied);
  std::string bundled = begun;
  append_run(log_record::entries, group, log_index{12}, term{7}, 1, bundled);
  append_run_entry(*samples::bundle_entry(7, 12), bundled);
  append_run(log_record::copies, group, log_index{13}, term{7}, 1, bundled);
  append_run_entry(*raft::part_of(samples::bundle_entry(7, 12), log_index{13}), bundled);
  to.add("bundled", form::frame, bundled);
  std::string replaced = begun;
  append_run(log_record::entries, group, log_index{11}, term{7}, 1, replaced);
  append_run_entry(*entry(11), replaced);
  append_point(log_record::install, raft::group_id{8}, point, replaced);
  to.add("replaced", form::frame, replaced);
  replica_record shard;
  shard.app = "shop";
  shard.created = codec::generation{term{2}, log_index{9}};
  shard.initial.voters = {node_id{1}};
  shard.tombstone.emplace();
  std::string replica;
  append_replica(group, shard, replica);
  to.add("replica", form::frame, replica);
  std::string segment = encode_segment_header({1, 1});
  std::uint64_t batch = 0;
  for (const auto& body : {begun, copied, replaced}) {
    std::string frame;
    begin_frame(frame);
    frame += body;
    seal_frame(++batch, frame);
    segment += frame;
  }
  to.add("segment", form::segment, segment + std::string(64, '\0'));
}

void write_http(const seeds& to) {
  const std::string form = "application/x-www-form-urlencoded;charset=utf8\n";
  to.add("registration", form +
                             "serviceName=g%40%40orders&ip=10.0.0.1&port=8080&ephemeral=false\n"
                             "clusterName=DEFAULT&weight=0.5&enabled=true&metadata=k%3Dv,k2%3Dv2");
  to.add("json_metadata",
         form +
             "serviceName=orders&groupName=g&namespaceId=n&ip=h&port=1&ephemeral=no\n"
             "metadata=%7B%22preserved.heart.beat.interval%22%3A1000%2C%22a%22%3Anull%7D");
  to.add("query_only",
         "\nserviceName=orders&clusters=a,+b,&healthyOnly=true&ip=h&port=1&cluster=c\n");
  to.add("beat",
         "\nserviceName=g@@orders&beat={\"ip\":\"10.0.0.1\",\"port\":\"8080\",\"weight\":1,"
         "\"cluster\":\"c\",\"metadata\":{\"a\":\"1\"},\"scheduled\":\"true\"}\n");
  to.add("batch",
         "\nserviceName=orders&metadata=a=1&consistencyType=persist&instances="
         "[{\"ip\":\"10.0.0.1\",\"port\":8080,\"clusterName\":\"c\"},{\"port\":\"1\"}]\n");
  to.add("multipart",
         "multipart/form-data; boundary=\"b\"\nserviceName=orders&port=1\n"
         "--b\r\nContent-Disposition: form-data; name=\"ip\"\r\n\r\nh\r\n"
         "--b\r\nContent-Disposition: form-data; name=metadata; filename=\"a\\\"b\"\r\n"
         "Content-Type: text/plain\r\n\r\na=1\r\n--b--\r\n");
  to.add("text", "text/plain\na+b=%c3%a9&&=\n\xc3\xa9\xe4\xb8\xad\xf0\x9f\x98\x80");
}

void write_replica_reports(const seeds& to) {
  const codec::control skip{codec::control_kind::skip, 7, raft::term{2}};
  to.add("control", codec::encode_control(skip));
  to.add("group_control", codec::encode_group_control({raft::group_id{9}, skip}));
  to.add("request", codec::encode_report_request({{1, 2}, raft::node_id{3}}));
  to.add("reports",
         codec::encode_report_batch({{1, 2}, {{.checkpoints = {{raft::log_index{14}, 15, 16}}}}}));
}

void write_actor_protocol(const seeds& to) {
  for (const auto& each : durable::shard_test::protocol_samples()) to.add(each.name, each.bytes);
  to.add("cursor", to_string(durable::event_cursor{1, 2, 3}));
}

void write_worker_json(const seeds& to) {
  to.add("registration",
         R"({"structs":{"S":{"s":{"type":{"optional":{"struct":"S"}}}}},"actors":{"T":{"fiel)"
         R"(ds":{"f":{"type":{"enum":["a"]},"default":"a"}},"indexes":["f"],"handlers":{"h":)"
         R"({"kind":"api"}}}},"starts":[{"type":"T","key":"k","name":"h"}]})");
  to.add("exchange",
         R"({"worker":"w","registration":"r","running":["AQLCoVShawABAAEAAAAAkaFo"],"finishe)"
         R"(d":[{"id":"AQLCoVShawABAAEAAAAAkaFo","results":[{"value":"v","state":{"f":["NaN")"
         R"(]},"actions":[{"do":"request","type":"T","key":"k","name":"h","tag":"t"},{"do":")"
         R"(set_timer","timer":"t","name":"h","cron":"* * * * *"},{"do":"publish","event":[1)"
         R"(]}]}]}]})");
}

void write_membership_bodies(const seeds& to) {
  to.add("changes", R"({"transition":"implicit","changes":[
{"op":"add","id":4,"address":"127.0.0.1:7104","voter":true},{"op":"promote","id":3},
{"op":"demote","id":2},{"op":"remove","id":1},{"op":"update","id":5}]})");
  to.add("leave", R"({"changes":[],"transition":"explicit"})");
  constexpr std::size_t depth = 2'000;
  to.add("deep",
         R"({"changes":[{"op":)" + std::string(depth, '[') + std::string(depth, ']') + "}]}");
}

void write_client_messages(const seeds& to) {
  const auto check = grpc::encode_message({"ServerCheckRequest", "{}", {}, {}});
  const auto setup = grpc::encode_message({"ConnectionSetupRequest",
                                           R"({"tenant":"public"})",
                                           {{"app", "shop"}, {"accessToken", ""}},
                                           "10.0.0.7"});
  to.add("messages", check + setup);
  to.add("payload", setup.substr(grpc::message_prefix_bytes));
}

void write_options(const seeds& to) {
  const std::string members = "1=127.0.0.1:7101,2=[::1]:7102";
  to.add("flags", "--node-id=1\n--data-dir\n/tmp/a\n--members\n" + members +
                      "\n--log-level=debug\n--log-file=/tmp/log\n--http=127.0.0.1:1\n");
  to.add("file", "\n# a node\nnode-id = 1\ndata-dir = \"/tmp/a node\"\nmembers = \"" + members +
                     "\"\ninsecure-listen = true\nlog-format = \"json\"\n");
  to.add("both",
         "--threads=3\n--insecure-listen\n--http=0.0.0.0:80\n\nnode-id=2\ndata-dir=d\n"
         "members=[\"1=a:1\", \"2=b:2\"]\nlisten='0.0.0.0:9'\nheartbeat-ms=20\n"
         "election-timeout-ms=100\nthreads=1\n");
  to.add("features", "--join\n--node-id=1\n--data-dir=d\n--members=" + members + "\n\n" +
                         "lease-reads=on\nelection-priority=2\nquiesce-after-ms=5000\n");
  to.add("help", "--help\n");
  to.add("section", "--version\n\n[section]\nnode-id=1\n");
}

void write_copies_messages(const seeds& to) {
  const naming::service_key orders{"public", "g", "orders"};
  naming::sync_request q;
  q.from = {node_id{1}, 7};
  q.time_ms = 1'000;
  q.has = {{{node_id{2}, 9}, 812, false}};
  q.visits = {{{orders, "10.0.0.1:80"}, true}};
  to.add("question", std::string(1, '\0') + naming::encode(q));
  naming::host h;
  h.ip = "10.0.0.1";
  h.port = 80;
  h.cluster = "DEFAULT";
  h.metadata["zone"] = "a";
  naming::sync_response a;
  a.from = {{node_id{2}, 9}, 0, true};
  a.time_ms = 1'000;
  a.ready = true;
  a.known_owners = {{{node_id{3}, 5}, 40, false}};
  naming::owner_update update;
  update.of = a.from;
  update.after = 812;
  update.revision = 814;
  update.complete = true;
  update.count = 1;
  update.changes = {{{orders, "10.0.0.1:80"}, std::make_shared<naming::host>(h), 813, 5'000, false},
                    {{orders, "10.0.0.2:80"}, nullptr, 814, 4'000, true}};
  a.updates = {update};
  to.add("answer", '\1' + naming::encode(a));
  to.add("saved", '\2' + naming::encode(naming::saved_copies{7, 8, a.updates}));
}

void write_job_streams(const seeds& to) {
  using enum groups::job_message;
  const auto stream = [](std::initializer_list<std::pair<groups::job_message, const char*>> all) {
    std::string bytes;
    for (const auto& [kind, body] : all) groups::append_message(bytes, kind, body);
    return bytes;
  };
  const auto backup = stream(
      {{waiting, ""}, {head, "{}"}, {group, R"({"name":"kv"})"}, {part, "keys"}, {again, ""}});
  to.add("backup", backup + stream({{end, "{}"}}));
  to.add("rescue", stream({{progress, "{}"}, {failure, R"({"code":"refused"})"}}));
  to.add("unfinished", backup + std::string("p\x40\0\0\0keys", 9));
  to.add("too_large", backup + std::string("p\x40\0\0\1", 5));
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fprintf(stderr, "write_corpus DIRECTORY\n");
    return 2;
  }
  const std::filesystem::path corpus = argv[1];
  write_frames(seeds(corpus / "frames"));
  write_archives(seeds(corpus / "archives"));
  write_hello(seeds(corpus / "hello"));
  write_messages(seeds(corpus / "raft_messages"));
  write_entries(seeds(corpus / "entries"));
  write_channels(seeds(corpus / "channels"));
  write_requests(seeds(corpus / "requests"));
  write_client_messages(seeds(corpus / "client_messages"));
  write_membership(seeds(corpus / "membership"));
  write_snapshots(seeds(corpus / "snapshots"));
  write_state_records(seeds(corpus / "state_records"));
  write_log(seeds(corpus / "log"));
  fuzz::write_processor_corpora(corpus);
  write_http(seeds(corpus / "http_parameters"));
  write_membership_bodies(seeds(corpus / "membership_body"));
  write_replica_reports(seeds(corpus / "replica_reports"));
  write_actor_protocol(seeds(corpus / "actor_protocol"));
  write_worker_json(seeds(corpus / "worker_json"));
  fuzz::write_directory_corpus(seeds(corpus / "directory"));
  write_options(seeds(corpus / "server_options"));
  write_copies_messages(seeds(corpus / "copies_messages"));
  write_job_streams(seeds(corpus / "job_stream"));
  return 0;
}
