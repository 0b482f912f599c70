// Package drift analyzes measurements that were repeated over hours. It finds what became slower and since when,
// what is slow or fails intermittently, and which sensor readings changed at those times. It is arithmetic only;
// the margins come from package straggler, and each other threshold is a constant beside its rule.
package drift
