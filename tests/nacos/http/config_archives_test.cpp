// Export, import and cloning of configurations, as Nacos consoles and scripts request them.
// nacos/behaviour#archives.
#include <nlohmann/json.hpp>

#include "nacos/http/config/config_transfer.hpp"
#include "nacos/transfer/zip_packing.hpp"
#include "nacos/transfer/zip_reader.hpp"
#include "tests/http/running_server.hpp"
#include "tests/http/secured_server.hpp"

namespace config_archives_test {

using namespace troupe;
using namespace troupe::test;

namespace {

using json = nlohmann::json;

const std::string v1 = "/nacos/v1/cs/configs";

std::string archive_of(const std::vector<std::pair<std::string, std::string>>& files) {
  std::vector<http::packed_file> packed;
  packed.reserve(files.size());
  for (const auto& [name, content] : files) packed.push_back({name, content});
  return http::pack_zip(std::move(packed), 1'700'000'000'000).value();
}

std::map<std::string, std::string> files_in(const std::string& archive) {
  const auto opened = http::zip_reader::open(archive, http::archive_limits);
  REQUIRE(opened);
  std::map<std::string, std::string> files;
  for (const auto& f : opened->files()) files[f.name] = *opened->unpack(f);
  return files;
}

/// As `curl -F file=@archive.zip` sends it.
http_reply upload(const running_server& s, const std::string& target, const std::string& archive,
                  const http_headers& more = {}) {
  http_headers h{{"Content-Type", "multipart/form-data; boundary=xyz"}};
  h.insert(h.end(), more.begin(), more.end());
  return s.send("POST", target,
                "--xyz\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n"
                "Content-Type: application/zip\r\n\r\n" +
                    archive + "\r\n--xyz--\r\n",
                h);
}

json imported(const http_reply& r) {
  INFO(r.body);
  CHECK(r.status == 200);
  const auto said = json::parse(r.body);
  CHECK(said.at("code") == 200);
  return said.at("data");
}

void publish(const running_server& s, const std::string& form) {
  REQUIRE(s.connect().form("POST", v1, form).body == "true");
}

std::string content(const running_server& s, const std::string& query) {
  return s.get(v1 + "?" + query).body;
}

}  // namespace

TEST_CASE("an export imports into another server with all its metadata", "[config]") {
  const running_server from;
  publish(from,
          "dataId=a.yaml&group=g&content=a:%201&type=yaml&appName=shop&desc=it's%20a&"
          "config_tags=x,y");
  publish(from, "dataId=b&group=h&content=%E4%B8%AD%0D%0A");
  publish(from, "dataId=b&group=h&content=elsewhere&tenant=dev");
  const auto exported = from.get(v1 + "?exportV2=true&tenant=&group=&dataId=&appName=&ids=");
  CHECK(exported.status == 200);
  CHECK(exported.header("Content-Type") == "application/zip");
  CHECK(exported.header("Content-Disposition") ==
        "attachment;filename=nacos_config_export_20231114221320.zip");
  const auto files = files_in(exported.body);
  CHECK(files.size() == 3);
  CHECK(files.at("g/a.yaml") == "a: 1");
  CHECK(files.at("h/b") == "\xe4\xb8\xad\r\n");

  const running_server to;
  const auto said = imported(upload(to, v1 + "?import=true&namespace=test", exported.body));
  CHECK(said.at("succCount") == 2);
  CHECK(said.at("skipCount") == 0);
  CHECK_FALSE(said.contains("unrecognizedData"));
  const auto a = json::parse(content(to, "dataId=a.yaml&group=g&tenant=test&show=all"));
  CHECK(a.at("content") == "a: 1");
  CHECK(a.at("type") == "yaml");
  CHECK(a.at("appName") == "shop");
  CHECK(a.at("desc") == "it's a");
  CHECK(a.at("configTags") == "x,y");
  CHECK(content(to, "dataId=b&group=h&tenant=test") == "\xe4\xb8\xad\r\n");
}

TEST_CASE("an export selects by pattern and by ids, also in the older format", "[config]") {
  const running_server s;
  publish(s, "dataId=a.yaml&group=g&content=1&appName=shop");
  publish(s, "dataId=ab&group=g&content=2");
  publish(s, "dataId=c&group=g&content=3");
  const auto names = [&](const std::string& query) {
    std::string all;
    const auto archive = s.get(std::string(v1).append("?export=true&").append(query)).body;
    for (const auto& [name, text] : files_in(archive)) {
      all.append(name).append(" ");
    }
    return all;
  };
  CHECK(names("dataId=a*&group=") == ".meta.yml g/a.yaml g/ab ");
  CHECK(names("ids=2,3,99") == "g/ab g/c ");
  CHECK(names("ids=2,3&dataId=c") == "g/c ");
  CHECK(names("ids=2,3&tenant=other").empty());
  CHECK(names("dataId=c&group=g") == "g/c ");
  CHECK(names("group=none").empty());
  CHECK(files_in(s.get(v1 + "?export=true").body).at(".meta.yml") == "g.a~yaml.app=shop\r\n");
  CHECK(s.get(v1 + "?export=true&ids=x").status == 400);
}

TEST_CASE("archives from older consoles and hand-made archives are imported", "[config]") {
  const running_server s;
  const auto archive = archive_of({{"backup/g/a.json", "{}"},
                                   {"backup/g/b", "1"},
                                   {"backup/readme", "x"},
                                   {"other/g/c", "x"},
                                   {"__MACOSX/backup/g/._b", "x"},
                                   {"backup/.meta.yml", "g.a~json.app=shop\r\n"}});
  const auto said = imported(upload(s, v1 + "?import=1", archive));
  CHECK(said.at("succCount") == 2);
  CHECK(said.at("unrecognizedCount") == 2);
  const auto a = json::parse(content(s, "dataId=a.json&group=g&show=all"));
  CHECK(a.at("type") == "json");
  CHECK(a.at("appName") == "shop");
  const auto plain = archive_of({{"g/c.yml", "x: 1"}});
  CHECK(imported(s.send("POST", v1 + "?import=true", plain)).at("succCount") == 1);
  CHECK(s.get(v1 + "?dataId=c.yml&group=g").header("Config-Type") == "yaml");
}

TEST_CASE("a Nacos export with a multi-line description and large files is imported", "[config]") {
  const running_server s;
  std::vector<std::pair<std::string, std::string>> files;
  std::string metadata = "metadata:\n";
  for (int i = 0; i < 40; ++i) {
    const auto id = "c" + std::to_string(i);
    // Large files are unpacked in the background, while small ones are also due.
    files.emplace_back("g/" + id, i % 10 == 0 ? std::string(300'000, 'x') : id);
    metadata += "- appName: ''\n  dataId: " + id;
    metadata += "\n  desc: |-\n    first\n    second\n  group: g\n  type: text\n";
  }
  files.emplace_back(".metadata.yml", metadata);
  const auto target = v1 + "?import=true&policy=OVERWRITE";
  CHECK(imported(upload(s, target, archive_of(files))).at("succCount") == 40);
  CHECK(content(s, "dataId=c30&group=g").size() == 300'000);
  const auto last = json::parse(content(s, "dataId=c39&group=g&show=all"));
  CHECK(last.at("content") == "c39");
  CHECK(last.at("desc") == "first\nsecond");
}

TEST_CASE("the policy decides what happens to existing configurations", "[config]") {
  const running_server s;
  publish(s, "dataId=b&group=g&content=old&type=json");
  const auto archive = archive_of({{"g/a", "new"}, {"g/b", "new"}, {"g/c", "new"}});
  const auto import = [&](const std::string& policy) {
    return imported(upload(s, v1 + "?import=true&policy=" + policy, archive));
  };
  const auto aborted = import("ABORT");
  CHECK(aborted.at("succCount") == 1);
  CHECK(aborted.at("failData") == json::parse(R"([{"dataId":"b","group":"g"}])"));
  CHECK(aborted.at("skipData") == json::parse(R"([{"dataId":"c","group":"g"}])"));
  const auto skipped = import("skip");
  CHECK(skipped.at("succCount") == 1);
  CHECK(skipped.at("skipCount") == 2);
  CHECK(content(s, "dataId=b&group=g") == "old");
  CHECK(import("OVERWRITE").at("succCount") == 3);
  CHECK(content(s, "dataId=b&group=g") == "new");
  CHECK(s.get(v1 + "?dataId=b&group=g").header("Config-Type") == "json");
  CHECK(upload(s, v1 + "?import=true&policy=ASK", archive).status == 400);
}

TEST_CASE("invalid files are reported by name, and the rest is imported", "[config]") {
  const running_server s;
  std::vector<std::pair<std::string, std::string>> files{
      {"g/blank", " "}, {"g/no utf", "\xff"}, {"g/latin", "\xe9t\xe9"}};
  for (int i = 0; i < 1'000; ++i) files.emplace_back("g/n" + std::to_string(i), "1");
  const auto said = imported(upload(s, v1 + "?import=true&policy=SKIP", archive_of(files)));
  CHECK(said.at("succCount") == 1'000);
  REQUIRE(said.at("failData").size() == 3);
  for (const auto& one : said.at("failData")) {
    CHECK_FALSE(one.at("reason").get<std::string>().empty());
  }
  const auto none = json::parse(upload(s, v1 + "?import=true", "rubbish").body);
  CHECK(none.at("code") == 100'005);
  CHECK(none.at("data").at("succCount") == 0);
}

TEST_CASE("a group failure ends an import and reports its progress", "[config]") {
  const running_server s;
  s.cluster->fail_with(error{error_code::no_leader, "", {}});
  const auto r = upload(s, v1 + "?import=true", archive_of({{"g/a", "1"}, {"g/b", "1"}}));
  CHECK(r.status == 500);
  CHECK(r.body.find("0 configurations were written") != std::string::npos);
}

TEST_CASE("configurations are cloned into a namespace, with new names if any are given",
          "[config]") {
  const running_server s;
  publish(s, "dataId=a&group=g&content=1&type=yaml&desc=first&config_tags=x");
  publish(s, "dataId=b&group=g&content=2&tenant=dev");
  const auto clone = [&](const std::string& target, const std::string& body) {
    return s.send("POST", target, body, {{"Content-Type", "application/json"}});
  };
  const auto said = imported(clone(v1 + "?clone=true&tenant=test",
                                   R"([{"cfgId":1},{"cfgId":"2","dataId":"c","group":"h"},null])"));
  CHECK(said.at("succCount") == 2);
  const auto a = json::parse(content(s, "dataId=a&group=g&tenant=test&show=all"));
  CHECK(a.at("content") == "1");
  CHECK(a.at("type") == "yaml");
  CHECK(a.at("desc") == "first");
  CHECK(a.at("configTags") == "x");
  CHECK(content(s, "dataId=c&group=h&tenant=test") == "2");
  CHECK(json::parse(clone(v1 + "?clone=true&tenant=x", R"([{"cfgId":99}])").body).at("code") !=
        200);
  CHECK(clone(v1 + "?clone=true&tenant=x", "rubbish").status == 400);
  const auto v3 = clone("/nacos/v3/admin/cs/config/clone?namespaceId=new&policy=SKIP",
                        R"([{"configId":1,"targetDataId":"z"}])");
  CHECK(json::parse(v3.body).at("data").at("succCount") == 1);
  CHECK(content(s, "dataId=z&group=g&tenant=new") == "1");
}

TEST_CASE_METHOD(secured_server, "import needs namespace-wide access, export only its selection",
                 "[config][access]") {
  add_user("ann", "developer", "dev:*:*", "rw");
  add_user("ben", "one", "dev:g:config/*", "rw");
  const auto archive = archive_of({{"g/a", "1"}});
  const auto import = [&](const std::string& who, const std::string& query) {
    return upload(server, v1 + "?import=true&" + query, archive, as(who)).status;
  };
  CHECK(import("ben", "namespace=dev&group=g&dataId=a") == 403);
  CHECK(import("ann", "namespace=test&tenant=") == 403);
  CHECK(import("ann", "namespace=dev") == 200);
  CHECK(get(v1 + "?export=true&tenant=dev&group=g", as("ben")).status == 200);
  CHECK(get(v1 + "?export=true&tenant=dev", as("ben")).status == 403);
  const auto clone = [&](const std::string& who, const std::string& tenant) {
    const auto* const copies = R"([{"cfgId":1,"dataId":"b"}])";
    return server.send("POST", v1 + "?clone=true&tenant=" + tenant, copies, as(who)).status;
  };
  add_user("eve", "tester", "test:*:*", "rw");
  CHECK(clone("ann", "dev") == 200);
  CHECK(clone("ann", "test") == 403);
  CHECK(clone("eve", "test") == 403);
}

}  // namespace config_archives_test
