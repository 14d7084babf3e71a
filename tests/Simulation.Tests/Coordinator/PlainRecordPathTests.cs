using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>The paths that leave a single-version record encoded must agree with those that decode it.</summary>
public sealed class PlainRecordPathTests
{
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly Token KeyToken = Token.Of(Key);

    private readonly FakeTimeProvider _time = new();
    private readonly Ring _ring = new(Rings.Of(new ReplicaId(3), new ReplicaId(1), new ReplicaId(2)));

    [Fact]
    public void Encoded_overwrite_should_equal_the_decoded_one() => Seeded.Run(50, seed =>
    {
        var random = new Random(seed);
        var (stored, encoded) = (default(Record), 0);
        for (var step = 0; step < 20; step++)
        {
            var (request, replica, epoch) = (RandomWrite(random, mayRetry: step > 5), RandomReplica(random), (uint)random.Next(1, 4));
            var expected = MergeOf(replica, epoch).AssignDot(stored, request).Record!;
            if (MergeOf(replica, epoch).AssignDotToPlain(KeyToken, stored is null ? [] : RecordCodec.Encode(stored), request) is { } actual)
            {
                encoded++;
                Assert.Equal(RecordCodec.Encode(expected), actual);
                Assert.Equal(new RowDigest(expected.Hash(Key), KeyLifetime.Of(RecordOutline.Of(actual))), RowDigest.Of(actual, Key));
                Assert.Equal(expected.Siblings.Any(sibling => !sibling.IsTombstone), RowDigest.Of(actual, Key).Lifetime.IsIndexed);
            }

            stored = expected;
        }

        Assert.NotEqual(0, encoded);
    });

    [Fact]
    public void Deferred_responses_should_equal_those_of_the_presenter() => Seeded.Run(50, seed =>
    {
        var random = new Random(seed);
        var (record, now, purge) = (default(Record), _time.GetUtcNow(), (ulong)random.NextInt64());
        for (var step = 0; step < 6; step++)
        {
            var request = RandomWrite(random, mayRetry: false);
            record = MergeOf(RandomReplica(random), (uint)random.Next(1, 3)).AssignDot(record, request).Record!;
            var bytes = RecordCodec.Encode(record);

            var done = (WriteDone)PlainReply.ToWrite(_ring, request.Write, KeyToken, bytes, purge)!.Expand();
            Assert.Equal(request.Write is Put, done is Written);
            Assert.Equal((Presenter.ETagOf(record), Presenter.VersionOf(_ring, record)), (done.ETag, done.Version));
            Assert.Equal(Presenter.ContextOf(_ring, KeyToken, record, purge).ToArray(), done.Context.ToArray());

            var found = PlainReply.ToRead(_ring, new Get(Key), KeyToken, bytes, purge, new ClockMonitor(_time), now);
            var expected = Presenter.Read(_ring, KeyToken, record, purge, isSloppy: false, now);
            if (expected is Found) Assert.Equal(ProtocolCodec.Encode(expected), MessageBody.Of(found!).ToMemory().ToArray());
            else Assert.Null(found);
        }
    });

    [Fact]
    public void Response_should_omit_the_metadata_that_the_client_does_not_use()
    {
        var request = new AssignDotRequest { Write = new Put(Key, "v"u8.ToArray()) { WriteId = default(WriteId) }, Supersedes = VersionVector.Empty };
        var bytes = RecordCodec.Encode(MergeOf(RandomReplica(new Random(1)), 1).AssignDot(null, request).Record!);
        var get = (Get)ProtocolCodec.Decode(MessageKind.Get, ProtocolCodec.Encode(new Get(Key) { OmitsMetadata = true }));

        var found = (Found)PlainReply.ToRead(_ring, get, KeyToken, bytes, 0, new ClockMonitor(_time), _time.GetUtcNow())!.Expand();

        Assert.Equal("v"u8.ToArray(), found.Value.ToArray());
        Assert.Equal((0, "", ""), (found.Context.Length, found.ETag, found.Version));
    }

    private ReplicaId RandomReplica(Random random) => _ring.Document.Members[random.Next(_ring.Document.Members.Length)].ReplicaId;

    private RecordMerge MergeOf(ReplicaId replica, uint epoch) => new(replica, new WholeEpoch(epoch, () => epoch + 1), new HybridLogicalClock(_time));

    private AssignDotRequest RandomWrite(Random random, bool mayRetry = true)
    {
        var id = mayRetry ? new WriteId(Guid.Empty, (ulong)random.Next(30), random.Next(8) == 0) : new WriteId(Guid.Empty, (ulong)random.NextInt64());
        var put = new Put(Key, new byte[random.Next(3) * random.Next(200)])
        {
            WriteId = id,
            ContentType = random.Next(2) == 0 ? "" : "text/é",
            TimeToLive = random.Next(3) == 0 ? TimeSpan.FromMilliseconds(random.Next(3) * 100_000) : null,
        };
        return new AssignDotRequest
        {
            Write = random.Next(5) == 0 ? new Delete(Key) { WriteId = id } : put,
            Supersedes = VersionVector.Empty,
            SupersedesLocalVersions = !mayRetry || random.Next(8) != 0,
            Now = _time.GetUtcNow().ToUnixTimeMilliseconds(),
        };
    }
}
