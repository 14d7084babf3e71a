using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class EpochTableTests
{
    private const string Path = "/data";

    private static readonly TokenRange Half = new(new Token(1UL << 63), new Token(ulong.MaxValue));
    private static readonly Token Low = new(7);
    private static readonly Token High = new(ulong.MaxValue - 7);

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public void Raise_should_close_the_epoch_of_its_partition_and_store_alone()
    {
        using var directory = Opened();
        var store = directory.Epochs.OfStore(0, _ => Half);
        store.AdvancePartitionEpoch(High);
        Assert.Equal((1u, 2u), (store.Of(Low), store.Of(High)));
        store.AdvancePartitionEpoch(High);
        store.AdvanceAllEpochs();
        Assert.Equal((4u, 4u), (store.Of(Low), store.Of(High)));
    }

    [Fact]
    public void Partition_epoch_should_survive_a_clean_stop_and_advance_after_an_unclean_one()
    {
        using (var directory = Opened())
        {
            directory.Epochs.Raise(0, Half);
            directory.MarkCleanlyStopped();
        }

        using (var again = Opened())
        {
            Assert.Equal((1u, 2u), (again.Epochs.Of(0, Low), again.Epochs.Of(0, High)));
        }

        using var afterKill = Opened();
        Assert.Equal((3u, 3u), (afterKill.Epochs.Of(0, Low), afterKill.Epochs.Of(0, High)));
        Assert.False(_files.FileExists(System.IO.Path.Combine(Path, "epochs")));
    }

    /// <summary>A release that predates the file uses the identity's epoch for all ranges.</summary>
    [Fact]
    public void File_with_a_different_counter_should_be_ignored()
    {
        byte[] kept;
        var file = System.IO.Path.Combine(Path, "epochs");
        using (var directory = Opened())
        {
            directory.Epochs.Raise(0, Half);
            kept = CheckedFile.Read(_files, file)!;
            directory.Epochs.RaiseAll();
            directory.MarkCleanlyStopped();
        }

        CheckedFile.Write(_files, file, kept);
        using var again = Opened();
        Assert.Equal((3u, 3u), (again.Epochs.Of(0, Low), again.Epochs.Of(0, High)));
    }

    [Fact]
    public void Epoch_that_cannot_be_made_durable_should_not_be_used()
    {
        using var directory = Opened();
        _files.OnCall = io => io.Path.EndsWith("epochs.new", StringComparison.Ordinal) ? IoFault.Fail : IoFault.None;
        Assert.Throws<IOException>(() => directory.Epochs.Raise(0, Half));
        Assert.Equal(1u, directory.Epochs.Of(0, High));
        _files.OnCall = null;
        directory.Epochs.Raise(0, Half);
        Assert.Equal(3u, directory.Epochs.Of(0, High));
    }

    /// <summary>Both halves of a split partition inherit its value.</summary>
    [Fact]
    public void Token_map_should_keep_the_value_of_every_range()
    {
        var random = new Random(20261128);
        for (var run = 0; run < 200; run++)
        {
            var map = TokenMap<uint>.Of(0);
            var model = new uint[16];
            for (var step = 0u; step < 12; step++)
            {
                var (from, until) = (random.Next(16), random.Next(16));
                if (from > until) (from, until) = (until, from);
                map = map.With(new TokenRange(new Token((ulong)from << 60), new Token(((ulong)until << 60) + (ulong.MaxValue >> 4))), _ => step % 3);
                for (var part = from; part <= until; part++) model[part] = step % 3;
            }

            for (var part = 0; part < model.Length; part++)
            {
                Assert.Equal(model[part], map.ValueOf(new Token((ulong)part << 60)));
                Assert.Equal(model[part], map.ValueOf(new Token(((ulong)part << 60) + (ulong.MaxValue >> 4))));
            }

            Assert.Equal(map.Parts, TokenMap<uint>.Of([.. map.Parts.Select(part => (part.Range.First.Value, part.Value))]).Parts);
            Assert.True(map.Count == 1 || !map.Parts.Zip(map.Parts.Skip(1)).Any(pair => pair.First.Value == pair.Second.Value));
        }
    }

    private DataDirectory Opened() => DataDirectory.Open(_files, Path, "n1");
}
