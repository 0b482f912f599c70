// Package document decodes hand-written YAML: cluster descriptions, profiles and matrices of settings. Whatever the
// input, an error is one short line without control characters. Callers define the meaning of the keys.
package document
