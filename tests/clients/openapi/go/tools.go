//go:build tools

// Keeps what the generated client imports in go.mod.
package main

import _ "github.com/oapi-codegen/runtime"
