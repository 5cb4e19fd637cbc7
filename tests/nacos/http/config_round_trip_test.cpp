// Every export imports again unchanged, however the archive was repacked. nacos/behaviour#archives.
#include <nlohmann/json.hpp>
#include <random>
#include <set>

#include "nacos/http/config/config_transfer.hpp"
#include "nacos/transfer/zip_packing.hpp"
#include "tests/http/running_server.hpp"

namespace config_round_trip_test {

using namespace troupe;
using namespace troupe::test;
using namespace std::string_literals;

namespace {

using json = nlohmann::json;
using files = std::vector<std::pair<std::string, std::string>>;

const std::string configs = "/nacos/v1/cs/configs";

const std::vector<std::string> names{
    ".",  "..",  "...",   "C:",      "C:x", "__MACOSX", ".meta.yml", ".metadata.yml", ".DS_Store",
    "a",  "._a", "a.b",   "b.c.d",   "c.d", "null",     "Thumbs.db", "cipher-aes-db", "app.yaml",
    "-1", "1e3", "x:1.0", "PK.json", "true"};
const std::vector<std::string> pieces{"\n",
                                      "\r\n",
                                      "\r",
                                      "\t",
                                      " ",
                                      "\0"s,
                                      "\x1b",
                                      "\x7f",
                                      "\u0085",
                                      "\u2028",
                                      "\ufeff",
                                      "\ufdd0",
                                      "\uffff",
                                      "中",
                                      "😀",
                                      "\\",
                                      "\\ud83d\\ude00",
                                      "\"",
                                      "'",
                                      ": ",
                                      " #",
                                      "- ",
                                      "|",
                                      "=",
                                      "%TAG !",
                                      "%2E",
                                      "---",
                                      "*a",
                                      "null",
                                      "PK\1\2",
                                      "PK\5\6" + std::string(12, '\0')};

class hostile_input {
 public:
  explicit hostile_input(unsigned seed) : random_(seed) {}

  bool one_in(unsigned n) { return random_() % n == 0; }
  const std::string& pick(const std::vector<std::string>& all) {
    return all[random_() % all.size()];
  }
  std::string text(unsigned pieces_max) {
    std::string out;
    for (auto n = random_() % (pieces_max + 1); n > 0; --n) out += pick(pieces);
    return out;
  }

 private:
  std::mt19937 random_;
};

/// Returns the query that names the configuration.
std::string publish_hostile(http_client& to, hostile_input& input, const std::string& tenant) {
  const auto key = "&group=" + input.pick(names);
  const files fields{{"dataId", input.pick(names)},
                     {"content", input.text(3) + "x" + input.text(3)},
                     {"type", input.pick({"text", "yaml", "json"})},
                     {"desc", input.text(8)},
                     {"appName", input.text(3)},
                     {"config_tags", input.text(2) + "," + input.text(2)},
                     {"use", input.text(2)},
                     {"effect", input.text(2)},
                     {"schema", input.text(4)},
                     {"encryptedDataKey", input.one_in(3) ? "a+b/c==" : ""}};
  auto form = "tenant=" + tenant + key;
  for (const auto& [name, value] : fields) {
    form.append("&").append(name).append("=").append(http::percent_encode(value));
  }
  REQUIRE(to.form("POST", configs, form).body == "true");
  return key + "&dataId=" + fields[0].second;
}

json stored(http_client& at, const std::string& tenant, const std::string& key) {
  auto found =
      json::parse(at.get(configs + "?show=all&tenant=" + tenant + key).body, nullptr, false);
  if (!found.is_object()) return nullptr;
  for (const auto* name : {"id", "tenant", "createIp", "createUser"}) found.erase(name);
  // Nacos shows a value that was never set as null.
  for (auto& value : found) value = value.is_null() ? "" : value;
  return found;
}

json import_into(http_client& to, const std::string& tenant, const std::string& archive) {
  const auto target = configs + "?import=true&policy=OVERWRITE&namespace=" + tenant;
  return json::parse(to.send("POST", target, archive, {{"Content-Type", "application/zip"}}).body);
}

std::string zip_of(const files& all) {
  std::vector<http::packed_file> packed;
  packed.reserve(all.size());
  for (const auto& [name, content] : all) packed.push_back({name, content});
  auto archive = http::pack_zip(std::move(packed), 0).value();
  // Like Windows, do not declare the names to be UTF-8.
  for (const auto& [mark, flags_at] : {std::pair("PK\3\4", 7U), std::pair("PK\1\2", 9U)}) {
    for (auto at = archive.find(mark); at != std::string::npos; at = archive.find(mark, at + 1)) {
      archive[at + flags_at] = 0;
    }
  }
  return archive;
}

json all_imported(std::size_t count) {
  return {{"succCount", count}, {"skipCount", 0}};
}

}  // namespace

TEST_CASE("every export imports again unchanged, and no file leaves its folder", "[config]") {
  const running_server s;
  auto client = s.connect();
  for (unsigned seed = 1; seed <= 60; ++seed) {
    hostile_input input(seed);
    const auto from = "from" + std::to_string(seed);
    std::set<std::string> keys;
    // Small archives matter too: their layout is the most ambiguous.
    for (auto n = seed % 6; n < 6; ++n) keys.insert(publish_hostile(client, input, from));
    for (const auto* form : {"export", "exportV2"}) {
      INFO("seed " << seed << ", " << form);
      auto target = configs + "?";
      const auto exported = client.get(target.append(form).append("=true&tenant=").append(from));
      REQUIRE(exported.status == 200);
      const auto zip = http::zip_reader::open(exported.body, http::archive_limits);
      REQUIRE(zip);
      for (const auto& f : zip->files()) {
        INFO(f.name);
        const auto path = '/' + f.name + '/';
        CHECK((path.find("/../") == std::string::npos && path.find("/./") == std::string::npos));
        CHECK(f.name[1] != ':');
      }
      const auto to = form + std::to_string(seed);
      CHECK(import_into(client, to, exported.body).at("data") == all_imported(keys.size()));
      for (const auto& key : keys) CHECK(stored(client, to, key) == stored(client, from, key));
    }
  }
}

TEST_CASE("an export of highly compressible content imports again", "[config]") {
  const running_server s;
  auto client = s.connect();
  const auto form = "group=g&dataId=a&content=" + std::string(1'100'000, 'x');
  REQUIRE(client.form("POST", configs, form).body == "true");
  const auto exported = client.get(configs + "?exportV2=true").body;
  CHECK(import_into(client, "to", exported).at("data") == all_imported(1));
}

TEST_CASE("an export fails if its archive is too large to upload", "[config]") {
  http::server_options options;
  options.body_bytes_max = 16'384;
  const running_server s(options);
  auto client = s.connect();
  for (unsigned group = 1; group <= 4; ++group) {
    std::mt19937 random(group);
    // Random letters compress to about 6,000 bytes.
    std::string content(10'000, 'a');
    for (auto& c : content) c = static_cast<char>('a' + (random() % 26));
    const auto form = "dataId=a&group=g" + std::to_string(group) + "&content=";
    REQUIRE(client.form("POST", configs, form + content).body == "true");
  }
  CHECK(s.get(configs + "?exportV2=true").status == 400);
  const auto one_group = s.get(configs + "?exportV2=true&group=g1");
  REQUIRE(one_group.status == 200);
  CHECK(import_into(client, "to", one_group.body).at("data") == all_imported(1));
}

TEST_CASE("an application name must be UTF-8, like the metadata that exports it", "[config]") {
  const running_server s;
  auto client = s.connect();
  const std::string form = "group=g&dataId=a&content=1&appName=";
  REQUIRE(client.form("POST", configs, form + "%E4%B8%AD").body == "true");
  CHECK(client.form("POST", configs, form + "%D6%D0").status == 400);
  const auto exported = client.get(configs + "?export=true").body;
  CHECK(import_into(client, "to", exported).at("data") == all_imported(1));
}

TEST_CASE("an export fails rather than drop details that its format cannot hold", "[config]") {
  const running_server s;
  const auto form = "group=g&dataId=a&content=1&schema=" + std::string(20'000, '\1');
  REQUIRE(s.connect().form("POST", configs, form).body == "true");
  CHECK(s.get(configs + "?export=true").body.find("g/a") != std::string::npos);
  CHECK(s.get(configs + "?export=true").status == 400);
  CHECK(s.get(configs + "?exportV2=true").status == 200);
}

TEST_CASE("a repacked archive gives the same result in every layout", "[config]") {
  const running_server s;
  auto client = s.connect();
  const files lists{
      {"", ""},
      {".meta.yml", "\ufeffg.a~yaml.app=shop\r\n"},
      {".metadata.yml",
       "\ufeffmetadata:\r\n- {group: g, dataId: a.yaml, type: yaml, appName: shop}\r\n"
       "- group: h\r\n  dataId: .meta.yml\r\n"}};
  int count = 0;
  // The last folder is in GBK, and ends with the byte of a backslash.
  for (const auto* folder : {"", "./", "/", "backup/", "a/b/", "备份/", "\xd0\xc2\x81\\/"}) {
    for (const char separator : {'/', '\\'}) {
      for (const auto& [list, text] : lists) {
        files all{{"h/.meta.yml", "x"},        {"g/a.yaml", "\ufeffa: 1\r\n"}, {"g/", ""},
                  {"g/._a.yaml", "x"},         {"g/.DS_Store", "x"},           {"._g", "x"},
                  {"__MACOSX/g/._other", "x"}, {"h/desktop.ini", "x"}};
        if (!list.empty()) all.emplace_back(list, text);
        for (auto& [name, content] : all) {
          name.insert(0, folder);
          std::replace(name.begin(), name.end(), '/', separator);
        }
        INFO(all.back().first);
        const auto to = "to" + std::to_string(++count);
        CHECK(import_into(client, to, zip_of(all)).at("data") == all_imported(2));
        auto a = stored(client, to, "&group=g&dataId=a.yaml");
        CHECK(a["content"] == "\ufeffa: 1\r\n");
        CHECK(a["type"] == "yaml");
        CHECK(a["appName"] == (list.empty() ? "" : "shop"));
      }
    }
  }
}

TEST_CASE("an import names each file that it leaves out, and the cause", "[config]") {
  const running_server s;
  auto client = s.connect();
  const std::pair<files, const char*> cases[] = {
      {{{"g/\xd6\xd0.yaml", "x"}}, "not UTF-8: g%2F%D6%D0.yaml"},
      {{{"g/a", "1"}, {"g\\a", "2"}}, "Duplicate file: g/a"},
      {{{"g/a", "1"}, {".meta.yml", "g.a.app: shop"}}, "not KEY=VALUE"},
      {{{"g/a", "1"}, {".meta.yml", "\xff\xfeg\0"s}},
       ".meta.yml: not UTF-8 text; save it as UTF-8"},
      {{{"dev/g/a", "1"}, {"prod/g/a", "2"}}, "dev/g/a"},
      {{{"g/cipher-aes-db", "secret"}}, "no encryptedDataKey"}};
  for (const auto& [all, cause] : cases) {
    CHECK_THAT(import_into(client, "", zip_of(all)).dump(), Catch::Contains(cause));
  }
  CHECK(stored(client, "", "&group=g&dataId=cipher-aes-db").is_null());
}

}  // namespace config_round_trip_test
