// fuzzy_pattern: the pattern of a fuzzy watch, "namespace>>group>>name", where group and name may
// begin or end with '*'. Independent of which services and configurations exist.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::grpc {

struct resource_name {
  std::string_view namespace_id;  ///< "public" is the default one
  std::string_view group;
  std::string_view name;
};

class fuzzy_pattern {
 public:
  /// Returns nothing unless the text has three parts.
  static std::optional<fuzzy_pattern> read(std::string_view text);

  [[nodiscard]] bool matches(const resource_name& n) const;
  [[nodiscard]] const std::string& namespace_id() const { return namespace_id_; }

 private:
  /// "abc", "abc*", "*abc", "*abc*", "*"
  class part {
   public:
    explicit part(std::string_view text);
    [[nodiscard]] bool matches(std::string_view text) const;

   private:
    std::string text_;
    bool open_before_ = false;
    bool open_behind_ = false;
  };

  fuzzy_pattern(std::string_view namespace_id, std::string_view group, std::string_view name)
      : namespace_id_(namespace_id), group_(group), name_(name) {}

  std::string namespace_id_;
  part group_;
  part name_;
};

}  // namespace troupe::grpc
