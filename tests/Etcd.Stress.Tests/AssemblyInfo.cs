// The tests outside SerialCollection mostly wait for a member.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
