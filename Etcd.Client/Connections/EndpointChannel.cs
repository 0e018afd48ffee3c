using Grpc.Core;

namespace Etcd.Client;

/// <summary>An endpoint's call invokers. They share their connections.</summary>
/// <param name="Calls">For calls with a single request.</param>
/// <param name="Streams">For calls that stream requests.</param>
/// <param name="Renewals">For streams of many lease renewals.</param>
/// <param name="Traffic">What the connections have received.</param>
/// <param name="Close">Ends the connections and their calls. Idempotent.</param>
internal sealed record EndpointChannel(CallInvoker Calls, CallInvoker Streams, CallInvoker Renewals, InboundTraffic Traffic, Action Close);
