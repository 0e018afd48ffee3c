namespace Etcd.Bench.Profile;

/// <summary>The steps of a request, and where the profiler finds them: by the names of types and of system calls.</summary>
internal sealed record ServerStep(string Name, params string[] Frames)
{
    // The kernel's side of write(2). A request uses it only for wake-ups, whose methods are often inlined into other steps.
    private const string WakeCall = "ksys_write";

    public static readonly ServerStep Log = new("write and sync the log", "Etcd.Server.Wal", "Etcd.Server.Node.Log", "fdatasync");
    public static readonly ServerStep Store = new("the store: index, records, checkpoints", "Etcd.Server.Storage");
    public static readonly ServerStep Compiler = new("compile code (ends some minutes after a start)");
    public static readonly ServerStep Rest = new("the rest of .NET, and stacks without names");

    /// <summary>In the order of a put's way.</summary>
    public static readonly IReadOnlyList<ServerStep> All =
    [
        new("sockets: receive and send", "Microsoft.AspNetCore.Server.Kestrel.Transport", "Etcd.Server.Hosting.Listeners", "System.Net.Sockets", "recvmsg", "recvfrom", "sendmsg", "sendto", "epoll"),
        new("HTTP/2", "Microsoft.AspNetCore", "System.Net.Http", "Etcd.Server.Hosting.SocketThread"),
        new("the gRPC library", "Grpc"),
        new("count the call for metrics", "Etcd.Server.Api.Metrics"),
        new("read the request, check it, write the answer", "Etcd.Server.Api", "Etcd.Server.Auth", "Etcd.Protocol"),
        new("raft, and the calls that wait for it", "Etcd.Server.Raft", "Etcd.Server.Node"),
        new("messages of the members", "Etcd.Server.Peers"),
        Log,
        new("apply the entry", "Etcd.Server.Apply", "Etcd.Server.Commands", "Etcd.Server.Lease", "Etcd.Server.Node.Apply"),
        Store,
        new("wake threads, and wait for work", "Etcd.Server.Hosting", "System.Threading.LowLevel", "System.Threading.ThreadPool", "System.Threading.PortableThreadPool", "sched_yield", "futex", "__poll", "eventfd_read", WakeCall),
        Compiler,
        Rest,
    ];

    /// <summary>Finds the step that a sample belongs to.</summary>
    /// <param name="thread">The thread's name.</param>
    /// <param name="frames">The functions on its stack, the innermost first.</param>
    public static ServerStep Of(string thread, IEnumerable<string> frames)
    {
        if (thread.StartsWith(".NET Tiered", StringComparison.Ordinal))
            return Compiler;

        // It syncs checkpoints, and runs too seldom for all of its code to get names.
        if (thread == "etcd-store")
            return Store;

        foreach (string frame in frames)
        {
            // The longest match wins, so that a part of a namespace can be another step.
            ServerStep? found = All
                .SelectMany(step => step.Frames, (step, name) => (step, name))
                .Where(pair => IsIn(frame, pair.name))
                .OrderByDescending(pair => pair.name.Length)
                .Select(pair => pair.step)
                .FirstOrDefault();
            if (found is not null)
                return found;
        }

        return Rest;
    }

    /// <summary>
    /// Managed code is shown as <c>instance void [Etcd.Server] Etcd.Server.Wal.WalWriter::Append(...)[Tier1]</c>; of the rest, the name of the function is
    /// enough.
    /// </summary>
    private static bool IsIn(string frame, string name)
    {
        // The return type may have brackets, too.
        int assembly = frame.AsSpan(0, Math.Max(0, frame.IndexOf("::", StringComparison.Ordinal))).LastIndexOf("] ");
        return assembly < 0 ? !name.Contains('.', StringComparison.Ordinal) && frame.Contains(name, StringComparison.Ordinal)
            : frame.AsSpan(assembly + 2).StartsWith(name, StringComparison.Ordinal);
    }
}
