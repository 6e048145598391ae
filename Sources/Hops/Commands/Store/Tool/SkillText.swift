// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

/// The instructions that `hops init` writes for a coding agent.
func skillText(program: String, root: any ParsableCommand.Type) -> String {
    """
    ---
    name: hops
    description: Use the \(program) CLI to manage feature groups, feature views, training datasets, models and deployments.
    ---

    # The hops feature store

    Add `--json` to a command to get only JSON on standard output. `\(program) COMMAND --help` lists its options.
    Errors go to standard error with a hint. Exit code 2 means invalid input, 6 not found, and 7 a conflict.
    The store is `~/.hops/store`, unless `HOPS_STORE`, `HOPS_HOST` or `~/.hops/config` names another.

    ## From a table to training data

    ```console
    \(program) fg create sales --primary-key id --event-time day --features "id:bigint,day:date,amount:double" --online
    \(program) fg insert sales --file sales.csv
    \(program) fg stats sales
    \(program) fv create sales_view --feature-group sales
    \(program) fv get sales_view --entry id=1
    \(program) td compute sales_view 1 --split train:0.8,test:0.2
    \(program) td read sales_view 1 --td-version 1 --split train --output train.parquet
    ```

    ## Rules

    - An insert updates the rows with the same primary key and event time. A failed insert changes nothing.
    - The schema of a feature group is fixed. Create a new version to change it.
    - If an insert reports an ambiguous date or number, ask the user before you set `--date-format` or `--decimal`.
    - A delete cannot be undone. Ask the user first.

    ## Commands

    \(commandLines(of: root, path: program).joined(separator: "\n"))

    """
}

private func commandLines(of command: any ParsableCommand.Type, path: String) -> [String] {
    let children = command.configuration.subcommands.filter { $0.configuration.shouldDisplay }
    guard !children.isEmpty else { return ["- `\(path)`: \(command.configuration.abstract)"] }
    return children.flatMap { commandLines(of: $0, path: "\(path) \($0._commandName)") }
}
