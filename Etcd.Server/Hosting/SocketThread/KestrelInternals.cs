using System.IO.Pipelines;
using System.Net.Sockets;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>
/// Accesses the private settings ("switches") of Kestrel and .NET that decide which thread continues a call. They have no public API,
/// or only a process-wide one. Each method throws if its switch is not where it was in .NET 11.0.0 (<see cref="IsMissing"/>).
/// </summary>
internal static class KestrelInternals
{
    /// <summary>The major version of .NET that the switches are tested with. In another, the same names may behave differently.</summary>
    public const int TestedMajorVersion = 11;

    private const string Core = "Microsoft.AspNetCore.Server.Kestrel.Core.";
    private const string InCore = ", Microsoft.AspNetCore.Server.Kestrel.Core";
    private const string Server = Core + "KestrelServerImpl" + InCore;
    private const string Services = Core + "Internal.ServiceContext" + InCore;
    private const string Stream = Core + "Internal.Http2.Http2Stream" + InCore;
    private const string StreamContext = Core + "Internal.Http2.Http2StreamContext" + InCore;
    private const string StreamOwner = Core + "Internal.Http2.IHttp2StreamLifetimeHandler" + InCore;
    private const string Connection = Core + "Internal.Http2.Http2Connection" + InCore;
    private const string Queue = "Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets.SocketConnectionContextFactory+QueueSettings, "
        + "Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets";

    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    /// <summary>Whether an exception says that this version has no such switch.</summary>
    public static bool IsMissing(Exception e) => e is MissingMemberException or TypeLoadException or InvalidCastException;

    /// <summary>Sets the scheduler of the pipes inside of Kestrel, for connections that are opened later.</summary>
    public static void SetScheduler(IServer server, PipeScheduler scheduler) => SetScheduler(ServicesOf(server), scheduler);

    /// <summary>Replaces the settings of the two pipes between a socket and Kestrel, for connections that are created later.</summary>
    public static void ReplacePipes(
        SocketConnectionContextFactory connections, Func<PipeOptions, PipeOptions> input, Func<PipeOptions, PipeOptions> output)
    {
        foreach (object queue in (object[])Read(typeof(SocketConnectionContextFactory).GetField("_settings", Private), connections))
        {
            SetInput(queue, input(InputOf(queue)));
            SetOutput(queue, output(OutputOf(queue)));
        }
    }

    /// <summary>Kestrel's object for the connection of a stream.</summary>
    public static object ConnectionOf(IHttp2StreamIdFeature stream) =>
        OwnerOf(Read(Type.GetType(Stream, throwOnError: true)!.GetField("_context", Private), stream));

    /// <summary>Whether the loop that reads a connection's frames begins requests itself, instead of queuing them for the pool.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_scheduleInline")]
    public static extern ref bool BeginsRequests([UnsafeAccessorType(Connection)] object connection);

    /// <summary>Whether the thread that polls the sockets receives for this one, instead of queuing that for the pool. Not on Windows.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    public static extern void SetReceivesOnSocketThread(Socket socket, bool value);

    // An accessor cannot return a field whose type is not public.
    private static object Read(FieldInfo? field, object owner) =>
        field?.GetValue(owner) ?? throw new MissingFieldException($"{owner.GetType()} has other fields");

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_ServiceContext")]
    [return: UnsafeAccessorType(Services)]
    private static extern object ServicesOf([UnsafeAccessorType(Server)] object server);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_Scheduler")]
    private static extern void SetScheduler([UnsafeAccessorType(Services)] object services, PipeScheduler scheduler);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_StreamLifetimeHandler")]
    [return: UnsafeAccessorType(StreamOwner)]
    private static extern object OwnerOf([UnsafeAccessorType(StreamContext)] object context);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_InputOptions")]
    private static extern PipeOptions InputOf([UnsafeAccessorType(Queue)] object queue);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_InputOptions")]
    private static extern void SetInput([UnsafeAccessorType(Queue)] object queue, PipeOptions options);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_OutputOptions")]
    private static extern PipeOptions OutputOf([UnsafeAccessorType(Queue)] object queue);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_OutputOptions")]
    private static extern void SetOutput([UnsafeAccessorType(Queue)] object queue, PipeOptions options);
}
