using System.Text;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.FakeExportSource;

namespace AkkaKv.Node.Tests;

/// <summary>An interrupted restore has stored 100 keys on the owners A, B and C.</summary>
public sealed class KeyConfirmationTests
{
    private const uint RestoreId = 7;

    private static readonly byte[] Backup = RecordCodec.Encode(TestRestores.RecordOf("from the backup", "a sibling"));
    private static readonly byte[] Restored = RestoredRecord.Of(Backup, stored: null, RestoreId)!;
    private static readonly string[] Keys = [.. Enumerable.Range(0, 100).Select(number => $"key-{number}").OrderBy(key => TokenOf(key))];

    private readonly FakeExportSource _cluster = new();

    public KeyConfirmationTests()
    {
        foreach (var key in Keys) _cluster.Store(key, Restored, A, B, C);
        _cluster.Flush(runs: 100);
    }

    [Fact]
    public async Task Unchanged_keys_should_be_confirmed_without_reading_them()
    {
        Assert.Empty(await FindUnconfirmedAsync(predictsHashes: true));
        Assert.InRange(_cluster.StreamedRows, 0, Keys.Length / 4);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Key_should_not_be_confirmed_if_any_copy_differs(bool predictsHashes)
    {
        var other = RecordCodec.Encode(TestRestores.RecordOf("from a client"));
        _cluster.Remove(Keys[10], A, B, C);
        _cluster.Remove(Keys[30], C);
        _cluster.Store(Keys[50], other, B);
        _cluster.Store(Keys[70], other, E);

        Assert.Equal([10, 30, 50, 70], await FindUnconfirmedAsync(predictsHashes));
    }

    [Fact]
    public async Task Confirmation_should_do_without_an_owner_that_is_down()
    {
        _cluster.Down.Add(C);
        _cluster.Remove(Keys[30], B);

        Assert.Equal([30], await FindUnconfirmedAsync(predictsHashes: true));
    }

    [Fact]
    public async Task No_key_should_be_confirmed_if_the_members_that_are_down_could_hold_its_delete()
    {
        _cluster.Down.UnionWith([C, E]);

        Assert.Equal(Keys.Length, (await FindUnconfirmedAsync(predictsHashes: true)).Count);
    }

    [Fact]
    public async Task Confirmation_should_need_every_owner_that_is_up()
    {
        _cluster.Rebuilding.Add(C);

        Assert.True((await Assert.ThrowsAsync<RestoreException>(() => FindUnconfirmedAsync(predictsHashes: true))).IsTransient);
    }

    private static ulong TokenOf(string key) => Token.Of(Encoding.UTF8.GetBytes(key)).Value;

    private async Task<List<int>> FindUnconfirmedAsync(bool predictsHashes)
    {
        var record = RecordCodec.Decode(Backup);
        var states = Keys.Select(Encoding.UTF8.GetBytes).Select(key => new TokenState(
            Token.Of(key).Value, RestoredValue.DigestOf(key, record), predictsHashes ? RestoredValue.HashOf(key, record, RestoreId) : 0));
        var confirmed = await new KeyConfirmation(_cluster, BackgroundScheduler.Unlimited).RunAsync([.. states], "run", CancellationToken.None);
        return [.. Enumerable.Range(0, Keys.Length).Where(index => !confirmed[index])];
    }
}
