// SPDX-License-Identifier: Apache-2.0

/// What must hold, by name.
enum Invariant: String, CaseIterable {
    // After every step.
    case oneLeader = "one leader per term"
    case logMatching = "equal position, equal log"
    case leaderCompleteness = "a leader has every committed entry"
    case committedStays = "committed entries never change"
    case commitOnQuorum = "committed means durable on a quorum"
    case votesKept = "votes and terms are kept"
    case entriesKept = "acknowledged entries are kept"
    case appliedOnce = "applied in order and once"
    case statesEqual = "states are equal at equal index"
    case statesAgree = "the state does what its model does"
    case membershipsOverlap = "memberships overlap"
    case membershipInLog = "a member uses a membership of its own log"
    case removedStayOut = "removed members stay out"
    case exactlyOnce = "a request takes effect once"
    case writesKept = "acknowledged writes are kept"
    case readsCurrent = "reads show acknowledged writes"
    case staleReadsTrue = "stale reads show the state at their index"
    case watchComplete = "watches are complete"
    case rightStatesStay = "a state gives way only to a majority's"
    case termsKept = "a controller's write is applied only in the term that decided it"
    case diskOpens = "a log opens after a crash"
    // At the end.
    case linearizable = "the history is linearizable"
    case electsLeader = "a healed cluster elects a leader"
    case finishes = "a healed cluster finishes every operation"
    case converges = "members of a healed cluster become equal"
    case wrongStatesGo = "a wrong state is found and replaced"
    case handsOn = "leadership is handed on under load"
    // Of a fleet.
    case routesFollow = "an app has the routes of its release"
    case addressesOnce = "no address is used twice"
    case volumesOnce = "no exclusive volume is used twice"
    case pathsStay = "a service stays on the node where it wrote to a host path"
    case oneWriter = "a volume fails over only after the lease of its old node has expired"
    case rightData = "no task runs on data with another ID"
    case backupsKept = "no backup of other data expires"
    case placedWell = "tasks are placed only where they may run"
    case reasonsGiven = "what is not placed has a reason"
    case answersFirst = "nothing gets traffic before it answers"
    case startingLast = "starting tasks get traffic only while no task is ready"
    case pictureKept = "the picture that is kept is the one made anew"
    case jobsCounted = "a job is tried as often as it may be, and a schedule fires once a time"
    case jobsOnce = "each requested run happens exactly once"
    case recordsOnce = "only one of several concurrent conditional writes of a record succeeds"
    case tokensOnce = "an OIDC token opens at most one session, and no session outlasts its trust rule"
    case keysBelong = "nobody encrypts for a node that is gone"
    case quotasHold = "a namespace runs no more tasks than its quota allows"
    case sizesFit = "a resize never reserves more than a node has"
    case fleetSettles = "a healed fleet becomes what is wanted"
    // Databases, git sources and declarations.
    case onePrimary = "only the holder of a database's lease considers it valid"
    case commitsKept = "a failover loses no synchronous commit"
    case databaseRecovers = "a database gets a primary again"
    case commitsInOrder = "an older commit never replaces a newer one"
    case releaseKept = "a failed commit leaves the running release"
    case stopsKept = "a push does not start a stopped app"
    case sourceSettles = "the newest commit is deployed or reported as failed"
    case declarationsMet = "declared objects follow the last successful release"
    case manualKept = "declarations keep the schedules and pauses of users"
    /// A precondition of the product's code failed, or the process ended in another bad way.
    case noTrap = "nothing traps"
}

/// An invariant was found broken.
struct Violation: Error, CustomStringConvertible {
    var invariant: Invariant
    var detail: String

    init(_ invariant: Invariant, _ detail: String) {
        self.invariant = invariant
        self.detail = detail
    }

    var description: String { "\(invariant.rawValue): \(detail)" }
}
