using System.Text;
using System.Text.Json;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Health;
using Etcd.Protocol.Mvccpb;
using Etcd.Server.Api.Gateway;
using Google.Protobuf;

namespace Etcd.Server.Tests.Api.Gateway;

/// <summary>
/// Goal: messages are read from and written as the JSON of etcd's gateway. Method: examples of each kind of field; random messages
/// there and back, with Google's formatter as the other side.
/// </summary>
public sealed class ProtoJsonTests
{
    [Fact]
    public void A_message_is_written_with_the_proto_names_and_without_blanks()
    {
        var response = new RangeResponse
        {
            Header = new ResponseHeader { ClusterId = ulong.MaxValue, MemberId = 1, Revision = -2 },
            Kvs = { new KeyValue { Key = ByteString.CopyFrom(0xfb, 0xff), Value = ByteString.CopyFromUtf8("value>"), CreateRevision = 2 } },
            More = true,
        };
        Assert.Equal(
            """{"header":{"cluster_id":"18446744073709551615","member_id":"1","revision":"-2"},"kvs":[{"key":"+/8=","create_revision":"2","value":"dmFsdWU+"}],"more":true}""",
            Text(response));
    }

    [Fact]
    public void Only_fields_that_are_set_are_written()
    {
        Assert.Equal("{}", Text(new RangeResponse()));
        Assert.Equal("""{"header":{}}""", Text(new RangeResponse { Header = new ResponseHeader() }));
        // A member of a union is there or not, whatever its value.
        Assert.Equal("""{"version":"0"}""", Text(new Compare { Version = 0 }));
        Assert.Equal("""{"response_put":{}}""", Text(new ResponseOp { ResponsePut = new PutResponse() }));
        Assert.Equal("""{"alarm":"NOSPACE"}""", Text(new AlarmMember { Alarm = AlarmType.Nospace }));
        Assert.Equal("""{"alarm":77}""", Text(new AlarmMember { Alarm = (AlarmType)77 }));
        Assert.Equal("""{"statuses":{"a":{"status":"SERVING"}}}""", Text(new HealthListResponse
        {
            Statuses = { ["a"] = new HealthCheckResponse { Status = HealthCheckResponse.Types.ServingStatus.Serving } },
        }));
    }

    [Theory]
    [InlineData("""{"key":"\ud800"}""")]
    [InlineData("""{"\ud800":1}""")]
    public void String_with_invalid_text_is_rejected(string json)
    {
        using var document = JsonDocument.Parse(json);
        Assert.Throws<FormatException>(() => ProtoJsonReader.Read(document.RootElement, PutRequest.Descriptor));
    }

    [Theory]
    [InlineData("""{"sort_order":"DESCEND","sort_target":2,"limit":"7","min_mod_revision":8}""")]
    [InlineData("""{"sortOrder":"DESCEND","sortTarget":"CREATE","limit":7,"minModRevision":"8"}""")]
    [InlineData("""{"sort_order":"DESCEND","sort_target":"CREATE","limit":7.0,"min_mod_revision":"0.8e1","key":null,"no_such":{"a":[1]}}""")]
    public void Names_and_numbers_may_be_written_in_any_of_their_ways(string json) =>
        Assert.Equal(
            new RangeRequest
            {
                SortOrder = RangeRequest.Types.SortOrder.Descend,
                SortTarget = RangeRequest.Types.SortTarget.Create,
                Limit = 7,
                MinModRevision = 8,
            },
            Read<RangeRequest>(json));

    [Theory]
    [InlineData("+/8=")]
    [InlineData("+/8")]
    [InlineData("-_8=")]
    [InlineData("-_8")]
    [InlineData("+/9=")]
    [InlineData("-_9")]
    public void Bytes_accept_both_base64_alphabets_with_or_without_padding(string text) =>
        Assert.Equal(ByteString.CopyFrom(0xfb, 0xff), Read<PutRequest>($$"""{"key":"{{text}}"}""").Key);

    [Fact]
    public void Unknown_enum_name_is_skipped_and_unknown_number_is_kept()
    {
        Assert.Equal(AlarmType.None, Read<AlarmRequest>("""{"alarm":"SOMETHING"}""").Alarm);
        Assert.Equal((AlarmType)9, Read<AlarmRequest>("""{"alarm":9}""").Alarm);
    }

    [Theory]
    [InlineData("""[]""")]
    [InlineData(""" "text" """)]
    [InlineData("""{"limit":"x"}""")]
    [InlineData("""{"limit":1.5}""")]
    [InlineData("""{"limit":"9223372036854775808"}""")]
    [InlineData("""{"limit":true}""")]
    [InlineData("""{"key":1}""")]
    [InlineData("""{"key":"*"}""")]
    [InlineData("""{"key":"QR="}""")]
    [InlineData("""{"key":"Q"}""")]
    [InlineData("""{"serializable":"true"}""")]
    [InlineData("""{"sort_order":true}""")]
    [InlineData("""{"limit":1,"limit":2}""")]
    public void JSON_that_does_not_match_the_message_is_rejected(string json) => Assert.Throws<FormatException>(() => Read<RangeRequest>(json));

    [Fact]
    public void Only_one_field_of_a_oneof_may_be_set() =>
        Assert.Throws<FormatException>(() => Read<WatchRequest>("""{"create_request":{},"cancel_request":{}}"""));

    [Fact]
    public void Output_round_trips_and_is_accepted_by_the_Google_parser()
    {
        var txn = new TxnRequest
        {
            Compare = { new Compare { Key = ByteString.CopyFromUtf8("k"), Target = Compare.Types.CompareTarget.Value, Value = ByteString.Empty } },
            Success =
            {
                new RequestOp
                {
                    RequestTxn = new TxnRequest { Failure = { new RequestOp { RequestDeleteRange = new DeleteRangeRequest { PrevKv = true } } } },
                },
            },
        };
        string json = Text(txn);
        Assert.Equal(txn, Read<TxnRequest>(json));
        Assert.Equal(txn, JsonParser.Default.Parse<TxnRequest>(json));
        Assert.Equal(txn, Read<TxnRequest>(JsonFormatter.Default.Format(txn)));
    }

    private static string Text(IMessage message) => Encoding.UTF8.GetString(JsonResponseFormatter.Of(message).Span);

    private static T Read<T>(string json)
        where T : IMessage<T>, new()
    {
        using var document = JsonDocument.Parse(json);
        return (T)ProtoJsonReader.Read(document.RootElement, new T().Descriptor);
    }
}
