using Etcd.CommandLine.Output;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Endpoints;

/// <summary>The output of <c>endpoint status</c>, in each format.</summary>
internal static class EndpointStatusOutput
{
    private static readonly string[] Columns =
    [
        "endpoint", "ID", "version", "storage version", "db size", "in use", "percentage not in use", "quota", "is leader", "is learner", "raft term",
        "raft index", "raft applied index", "errors", "downgrade target version", "downgrade enabled",
    ];

    public static CommandOutput Answer(IReadOnlyList<(string Endpoint, StatusResponse Status)> all, OutputOptions style) => new()
    {
        Simple = o =>
        {
            foreach ((string endpoint, StatusResponse status) in all)
                o.WriteLine(string.Join(", ", CellsOf(endpoint, status)));
        },
        Fields = o =>
        {
            foreach ((string endpoint, StatusResponse status) in all)
                Fields(o, endpoint, status, style.IsHex);
        },
        Json = json => EndpointList.Json(json, all, one => Json(json, one.Endpoint, one.Status)),
        Table = () => new TextTable(Columns, all.Select(one => CellsOf(one.Endpoint, one.Status))),
    };

    private static string[] CellsOf(string endpoint, StatusResponse status) =>
    [
        endpoint,
        GoText.Hex(status.Header.MemberId),
        status.Version,
        status.StorageVersion,
        GoText.Size((ulong)status.DbSize),
        GoText.Size((ulong)status.DbSizeInUse),
        GoText.Number(status.DbSize == 0 ? 0 : 100 - (status.DbSizeInUse * 100 / status.DbSize)) + "%",
        GoText.Size((ulong)status.DbSizeQuota),
        GoText.Bool(status.Leader == status.Header.MemberId),
        GoText.Bool(status.IsLearner),
        GoText.Number(status.RaftTerm),
        GoText.Number(status.RaftIndex),
        GoText.Number(status.RaftAppliedIndex),
        string.Join(", ", status.Errors),
        status.DowngradeInfo?.TargetVersion ?? "",
        GoText.Bool(status.DowngradeInfo?.Enabled ?? false),
    ];

    private static void Fields(ByteOutput output, string endpoint, StatusResponse status, bool isHex)
    {
        HeaderOutput.Fields(output, status.Header, isHex);
        output.WriteLine($"\"Version\" : {GoText.Quote(status.Version)}");
        output.WriteLine($"\"StorageVersion\" : {GoText.Quote(status.StorageVersion)}");
        output.WriteLine($"\"DBSize\" : {GoText.Number(status.DbSize)}");
        output.WriteLine($"\"DBSizeInUse\" : {GoText.Number(status.DbSizeInUse)}");
        output.WriteLine($"\"DBSizeQuota\" : {GoText.Number(status.DbSizeQuota)}");
        output.WriteLine($"\"Leader\" : {GoText.Number(status.Leader)}");
        output.WriteLine($"\"IsLearner\" : {GoText.Bool(status.IsLearner)}");
        output.WriteLine($"\"RaftIndex\" : {GoText.Number(status.RaftIndex)}");
        output.WriteLine($"\"RaftTerm\" : {GoText.Number(status.RaftTerm)}");
        output.WriteLine($"\"RaftAppliedIndex\" : {GoText.Number(status.RaftAppliedIndex)}");
        output.WriteLine($"\"Errors\" : [{string.Join(' ', status.Errors)}]");
        output.WriteLine($"\"Endpoint\" : {GoText.Quote(endpoint)}");
        output.WriteLine($"\"DowngradeTargetVersion\" : {GoText.Quote(status.DowngradeInfo?.TargetVersion ?? "")}");
        output.WriteLine($"\"DowngradeEnabled\" : {GoText.Bool(status.DowngradeInfo?.Enabled ?? false)}");
        output.WriteLine();
    }

    private static void Json(GoJson json, string endpoint, StatusResponse status)
    {
        json.Text("Endpoint", endpoint, always: true);
        json.Object("Status", () =>
        {
            HeaderOutput.Member(json, status.Header);
            json.Text("version", status.Version);
            json.Number("dbSize", status.DbSize);
            json.Number("leader", status.Leader);
            json.Number("raftIndex", status.RaftIndex);
            json.Number("raftTerm", status.RaftTerm);
            json.Number("raftAppliedIndex", status.RaftAppliedIndex);
            json.Texts("errors", status.Errors);
            json.Number("dbSizeInUse", status.DbSizeInUse);
            json.Bool("isLearner", status.IsLearner);
            json.Text("storageVersion", status.StorageVersion);
            json.Number("dbSizeQuota", status.DbSizeQuota);
            json.Object("downgradeInfo", status.DowngradeInfo, (_, info) =>
            {
                json.Bool("enabled", info.Enabled);
                json.Text("targetVersion", info.TargetVersion);
            });
        });
    }
}
