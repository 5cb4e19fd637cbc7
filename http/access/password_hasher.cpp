#include "http/access/password_hasher.hpp"

#include <crypt.h>
#include <openssl/crypto.h>
#include <sys/resource.h>

#include <array>
#include <memory>
#include <utility>

#include "actors/blocking_work.hpp"
#include "actors/contained.hpp"

namespace troupe::http {

namespace {

/// On Linux of this thread alone, though POSIX has it of the process.
constexpr int nice_of_hashing = 10;

/// Empty when the setting is none that this system's crypt knows.
std::string crypt_with(const std::string& password, const std::string& setting) {
  const auto data = std::make_unique<crypt_data>();  // 32 KiB
  const char* made = crypt_r(password.c_str(), setting.c_str(), data.get());
  // crypt(5): a failure is a text that begins with '*'.
  std::string hash = made == nullptr || made[0] == '*' ? std::string() : made;
  OPENSSL_cleanse(data.get(), sizeof(crypt_data));
  return hash;
}

bool fits(const std::string& password) {
  return password.size() <= password_bytes_max && password.find('\0') == std::string::npos;
}

}  // namespace

password_hasher::password_hasher(settings s)
    : settings_(s), work_(std::make_unique<actors::blocking_work>(s.threads, s.waiting_max)) {}

password_hasher::~password_hasher() {
  stop();
}

void password_hasher::stop() {
  std::unique_lock lock(guard_);
  const auto ended = std::move(work_);
  lock.unlock();  // a running job may enqueue another
}

void password_hasher::show_in(actors::queue_table& queues) const {
  const std::lock_guard lock(guard_);
  if (work_) work_->show_in(queues, "passwords");
}

bool password_hasher::hash(std::string password,
                           std::function<void(std::optional<std::string>)> done) {
  return enqueue([cost = settings_.cost, password = std::move(password), done = std::move(done)] {
    std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
    const bool salted =
        crypt_gensalt_rn("$2b$", cost, nullptr, 0, salt.data(), salt.size()) != nullptr;
    auto made = salted && fits(password) ? crypt_with(password, salt.data()) : std::string();
    done(made.empty() ? std::nullopt : std::optional(std::move(made)));
  });
}

bool password_hasher::compare(std::string password, std::string hash, std::function<bool()> known,
                              std::function<void(bool)> done) {
  return enqueue([password = std::move(password), hash = std::move(hash), known = std::move(known),
                  done = std::move(done)] {
    if (known()) return done(true);
    if (!fits(password)) return done(false);
    const auto made = crypt_with(password, hash);
    done(!made.empty() && made.size() == hash.size() &&
         CRYPTO_memcmp(made.data(), hash.data(), hash.size()) == 0);
  });
}

bool password_hasher::enqueue(std::function<void()> work) {
  std::function<void()> job = [work = std::move(work)] {
    // After everything else that the cores have to do: who has a token does not wait for passwords.
    setpriority(PRIO_PROCESS, 0, nice_of_hashing);
    actors::contained("a password check", work);
  };
  const std::lock_guard lock(guard_);
  return work_ && work_->post(job);  // a copy: a rejected job is destroyed outside the lock
}

}  // namespace troupe::http
