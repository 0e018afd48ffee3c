// The tests outside SerialCollection mostly wait for a member.
[assembly: Xunit.v3.Parallelization(MaxThreads = 4)]
