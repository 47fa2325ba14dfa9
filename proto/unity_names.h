// Lets generated sources be compiled as one file, by giving their private arrays distinct names.
// CMake defines CAIRN_FILE_ID anew before each source.
#pragma once

// A struct in this header has a field of the same name, so it comes before the macros.
#include <google/protobuf/generated_message_reflection.h>

#define CAIRN_PASTE(name, id) name##id
#define CAIRN_OF_FILE(name, id) CAIRN_PASTE(name, id)
#define schemas CAIRN_OF_FILE(schemas_, CAIRN_FILE_ID)
#define file_default_instances CAIRN_OF_FILE(file_default_instances_, CAIRN_FILE_ID)
