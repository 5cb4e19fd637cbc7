# Run as a script by troupe_embed_files() in Folder.cmake, which describes the variables. Writes the
# source file OUT.
set(types_html "text/html;charset=UTF-8")
set(types_css "text/css;charset=UTF-8")
set(types_js "text/javascript;charset=UTF-8")
set(types_svg "image/svg+xml")

set(arrays "")
set(entries "")
set(number 0)
foreach(name ${FILES})
  file(READ "${FOLDER}/${name}" hex HEX)
  string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
  set(http_fields "")
  if(FOR_HTTP)
    get_filename_component(kind "${name}" LAST_EXT)
    string(SUBSTRING "${kind}" 1 -1 kind)
    string(MD5 tag "${hex}")
    set(http_fields "\"${types_${kind}}\", \"\\\"${tag}\\\"\", ")
  endif()
  string(APPEND arrays "constexpr unsigned char file_${number}[] = {${bytes}};\n")
  string(APPEND entries "    {\"${name}\", ${http_fields}text(file_${number})},\n")
  math(EXPR number "${number} + 1")
endforeach()
file(WRITE "${OUT}" "// Written by cmake/EmbedFiles.cmake.
#include \"${HEADER}\"

namespace ${NAMESPACE} {

namespace {

${arrays}
template <std::size_t size>
std::string_view text(const unsigned char (&bytes)[size]) {
  return {reinterpret_cast<const char*>(bytes), size};
}

}  // namespace

const std::vector<${TYPE}>& ${TYPE}s() {
  static const std::vector<${TYPE}> all = {
${entries}  };
  return all;
}

}  // namespace ${NAMESPACE}
")
