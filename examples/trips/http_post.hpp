// http_post: one attempt of an effect as an HTTP request, with libcurl. Independent of trips.
#pragma once

#include <curl/curl.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <troupe/actor.hpp>

/// Posts the form and returns the response's body. Status 422 fails the effect permanently. After
/// any other failure the service may have done the work, so Troupe retries with the same key.
inline std::string http_post(const std::string& url, const std::map<std::string, std::string>& form,
                             const troupe::attempt& attempt) {
  using namespace std::chrono;
  const std::unique_ptr<CURL, void (*)(CURL*)> curl(curl_easy_init(), curl_easy_cleanup);
  const std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers(
      curl_slist_append(nullptr, ("Idempotency-Key: " + attempt.key).c_str()), curl_slist_free_all);
  if (!curl || !headers) throw std::bad_alloc();

  std::string request;
  for (const auto& [name, value] : form) {
    const std::unique_ptr<char, void (*)(void*)> escaped(
        curl_easy_escape(curl.get(), value.data(), static_cast<int>(value.size())), curl_free);
    if (!escaped) throw std::bad_alloc();
    request.append(request.empty() ? "" : "&").append(name).append("=").append(escaped.get());
  }
  std::string response;
  const curl_write_callback append = [](char* data, std::size_t, std::size_t size, void* to) {
    static_cast<std::string*>(to)->append(data, size);
    return size;
  };
  const auto left = duration_cast<milliseconds>(attempt.deadline - system_clock::now());
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl.get(), CURLOPT_POSTFIELDS, request.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, append);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &response);
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT_MS, std::max<long>(left.count(), 1));
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);  // handlers run on several threads

  const auto code = curl_easy_perform(curl.get());
  if (code != CURLE_OK) throw std::runtime_error(url + ": " + curl_easy_strerror(code));
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status == 422) throw troupe::permanent_error(response);
  if (status != 200) throw std::runtime_error(url + ": status " + std::to_string(status));
  return response;
}
