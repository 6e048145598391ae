# SPDX-License-Identifier: Apache-2.0
SHELL := /bin/bash
.DEFAULT_GOAL := help
.PHONY: help setup build debug test test-all test-extra test-bare unit simulate planted-bugs integration soak fuzz bench fmt check docs site video coverage protos \
	demo demo-hops install install-hops package release audit vm-test apps-test model-test arm64-test clean clean-cache

# Generated code is formatted by its generator.
SWIFT_FILES := git ls-files --cached --others --exclude-standard -z -- '*.swift' ':!Sources/Runtime/ContainerdAPI'

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## Install missing build and test dependencies (apt)
	@scripts/setup test

build: ## Build the programs into .build/release
	@scripts/setup run build
	@scripts/build programs

debug: ## Build programs and tests for debuggers into .build/debug (a separate build)
	@scripts/setup run build
	@scripts/build debug

test: ## Run the unit tests, part of the simulation and an end-to-end test of every feature (as root)
	@scripts/setup test
	@scripts/test

test-all: ## Also run the slow tests, except those of test-extra; resumes after those that passed on this commit (as root; ONLY="clusters hops")
	@scripts/setup test login vault charts docker gitea firewalld hops-slow connectors engines database hops-services vm video notices audit publish
	@scripts/test --all --resume $(ONLY)

test-extra: ## Compare hops with Spark, Feast and HDFS, and test the build script (as root)
	@scripts/setup test hops-slow hops-services
	@scripts/test --all --resume extra

test-bare: ## Run make demo and make test from a fresh clone, on a new Debian that has only Swift (as root; SUITE=trixie)
	@scripts/setup bare
	@scripts/bare-debian $(if $(SUITE),--suite $(SUITE)) demo test

unit: ## Run the tests that need neither root nor containerd
	@scripts/setup build
	@scripts/test unit simulate

simulate: ## Run SEEDS=300 simulated clusters and the simulated nodes (SEED=n replays one with its trace)
	@scripts/setup build
	@scripts/test --all simulate

planted-bugs: ## Check that the simulation finds every planted bug within SEEDS=10000
	@scripts/setup build
	@scripts/simulate planted

integration: ## Run the tests against real containerd, registry and namespaces (as root)
	@scripts/setup test
	@scripts/test --all effects integration clusters

soak: ## Run the soak tests, which take hours: SEEDS=10000 simulated clusters, ROUNDS=50 faults in real clusters, JOBS=200 in each, SCHEDULES=1000
	@scripts/setup test connectors database
	@scripts/simulate soak
	@ROUNDS=$${ROUNDS:-50} JOBS=$${JOBS:-200} SCHEDULES=$${SCHEDULES:-1000} scripts/test --all integration clusters \
		operations/postgres/rounds operations/volumes operations/apps
	@scripts/fuzz-api

fuzz: ## Fuzz each parser for FUZZ_SECONDS=600, which takes hours (PARSERS="yaml tar", JOBS=n at a time)
	@scripts/setup build
	@scripts/fuzz $(PARSERS)

bench: ## Measure and write the tables of Benchmarks/README.md (as root; PARTS="..." chooses other benchmarks)
	@scripts/setup bench $(if $(filter hops%,$(PARTS)),hops-slow) $(if $(filter everyday,$(PARTS)),hops)
	@scripts/build tests
	@PYTHONDONTWRITEBYTECODE=1 Benchmarks/publish $(PARTS)

fmt: ## Format the Swift sources and the Python scripts
	@$(SWIFT_FILES) | xargs -0 swift format format --in-place --parallel
	@scripts/setup check
	@scripts/check --write lint

check: ## Check format, imports, tidy rules, documents and scripts, without a build
	@scripts/setup check
	@scripts/check

docs: ## Regenerate the CLI reference, the tables of the reference, the table of modules, the README's figures and the list of the web UI's files
	@scripts/check --write docs

video: ## Record the quickstart video from the web UI of a real node into out/quickstart.mp4 (as root)
	@scripts/setup test video
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@HIVEMIND_BUILD_DIR="$(programs)" PYTHONPATH=Tests/Operations python3 -B -m page.quickstart out/quickstart.mp4

site: ## Build the manual with navigation and search into out/site
	@scripts/setup site
	@scripts/site

coverage: ## Run the tests of make test in an instrumented build; print coverage by module and write out/coverage.lcov (as root)
	@scripts/setup test
	@scripts/coverage

protos: ## Generate the messages and methods of containerd from its .proto files
	@scripts/setup protos
	@scripts/generate-protos

demo: ## Install, build, start a node, and deploy, update and break a Compose project (KEEP=1 leaves it running)
	@scripts/demo

demo-hops: ## Install, build, and run the feature store's tutorial from CSV to a prediction (KEEP=1 keeps the result)
	@scripts/setup hops
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@scripts/demo-hops

# Programs that are there already, instead of a release build: HIVEMIND_BIN=DIR
PREFIX ?= /usr/local
programs = $(if $(HIVEMIND_BIN),$(HIVEMIND_BIN),.build/release)

install: ## Install the programs, systemd service, completions and manual page under PREFIX=/usr/local (and DESTDIR)
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@packaging/tree "$(programs)" "$(DESTDIR)" "$(PREFIX)" --strip

install-hops: ## Install the feature store and its query engine under PREFIX=/usr/local (and DESTDIR)
	@scripts/setup hops
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@DESTDIR="$(DESTDIR)" PREFIX="$(PREFIX)" packaging/hops/build "$(programs)" --install

package: ## Build .deb packages and archives in out/: for nodes, for the client alone, for hops with its wheel, for the fleet hub, and the launcher (ARCH=arm64)
	@scripts/setup package hops
ifneq ($(filter-out $(shell dpkg --print-architecture 2>/dev/null),$(ARCH)),)
	@scripts/setup cross
	@packaging/cross package $(ARCH)
else
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@packaging/build "$(programs)" $(if $(HIVEMIND_BIN),--quick)
	@packaging/hops/build "$(programs)" $(if $(HIVEMIND_BIN),--quick)
	@packaging/hops/wheel
	@packaging/launcher/wheel
	@packaging/fleet "$(programs)" $(if $(HIVEMIND_BIN),--quick)
endif

release: ## Write a signed release folder for a static web server to out/release (RELEASE_KEY=FILE, RELEASE_URL=URL)
	@scripts/setup package release hops
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@packaging/release "$(programs)" $(if $(HIVEMIND_BIN),--quick) $(if $(UNSIGNED),--unsigned)

audit: ## Scan the code and the dependencies for vulnerabilities (ONLY=images scans the images of a release)
	@scripts/setup audit
	@scripts/audit $(ONLY)

vm-test: ## Install a release in a Debian VM and test its features, the upgrade, reboots and removal (slow; CASES="...", SUITE=trixie)
	@scripts/setup vm hops
	@$(if $(HIVEMIND_BIN)$(RELEASE_DIR)$(STEPS),,$(MAKE) --no-print-directory build)
	@scripts/vm-test $(CASES)

apps-test: ## Deploy, use, update, roll back and delete ten Compose applications (as root; CASES="...", NODES="1 3")
	@scripts/setup apps
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@scripts/apps-test $(CASES)

model-test: ## Install, serve, promote and remove two real models on three nodes (as root)
	@scripts/setup test model
	@$(if $(HIVEMIND_BIN),,$(MAKE) --no-print-directory build)
	@scripts/model-test

arm64-test: ## Run every verb under qemu-user, and join an emulated arm64 server to an x86-64 one (as root; slow)
	@scripts/setup test vm arm64
	@$(MAKE) --no-print-directory package ARCH=arm64
	@scripts/build tests
	@packaging/cross disks
	@scripts/arm64-test

clean: ## Remove .build and out; the build cache stays
	rm -rf .build out

clean-cache: clean ## Also remove the build cache of this checkout
	@scripts/build clean
