using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.FakeExportSource;
using static AkkaKv.Node.Tests.IncrementalExports;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class RangeExportTests
{
    private const ulong Snapshot = 7;

    private static readonly Record Old = Write(null, A, "old");
    private static readonly Record New = Write(Old, B, "new");
    private static readonly Record Deleted = Write(Old, B, value: null);

    [Fact]
    public async Task Rows_should_be_read_once_if_the_owners_agree()
    {
        var cluster = new FakeExportSource();
        for (var key = 0; key < 200; key++) cluster.Store($"k{key}", Bytes(Old), A, B, C);
        cluster.Store("k7", Bytes(New), C);

        var rows = await ExportAsync(cluster);

        Assert.Equal(200, rows.Count);
        Assert.Equal("new", rows["k7"]);
        Assert.InRange(cluster.StreamedRows, 201, 205);
    }

    [Fact]
    public async Task Tombstones_and_reserved_keys_should_be_omitted_and_siblings_kept()
    {
        var cluster = new FakeExportSource();
        cluster.Store("deleted", Bytes(Old), A);
        cluster.Store("deleted", Bytes(Deleted), B, C);
        cluster.Store("\0akkakv/last-backup", Bytes(Old), A, B, C);
        cluster.Store("siblings", Bytes(New), A, B);
        cluster.Store("siblings", Bytes(Write(Old, C, "other")), C, D);

        Assert.Equal(new Dictionary<string, string> { ["siblings"] = "new|other" }, await ExportAsync(cluster));
    }

    [Fact]
    public async Task Deleted_key_should_be_omitted_although_a_late_copy_of_its_value_exists()
    {
        var first = Write(null, A, "value");
        var copy = first.Siblings[0];
        var hedge = Record.Write(null, VersionVector.Empty, copy with { Dot = new(new(B, 1), 1), WriteId = copy.WriteId.AsRetry() });
        var cluster = new FakeExportSource();
        cluster.Store("k", Bytes(first), A);
        cluster.Store("k", Bytes(Write(hedge, B, null)), B, C);

        Assert.Empty(await ExportAsync(cluster));
    }

    [Fact]
    public Task Write_should_be_found_whenever_its_only_readable_copy_is_handed_off() => AtEveryStepAsync(async (cluster, step) =>
    {
        cluster.Down.Add(C);
        cluster.Store("k", Bytes(Old), A, B);
        cluster.Store("k", Bytes(New), C, D);
        cluster.BeforeStep(step, () =>
        {
            cluster.Store("k", Bytes(New), B);
            cluster.Remove("k", D);
        });

        Assert.Equal("new", (await ExportAsync(cluster))["k"]);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Deleted_key_should_not_return_whenever_its_tombstone_is_purged(bool hasPurgeBegun) => AtEveryStepAsync(async (cluster, step) =>
    {
        cluster.Store("k", Bytes(Deleted), A, B, C);
        cluster.Store("k", Bytes(Old), D);
        if (hasPurgeBegun) cluster.Purges.TryRaise(TokenRange.All, number: 1, id: 1);
        cluster.BeforeStep(step, () =>
        {
            if (!hasPurgeBegun) cluster.Purges.TryRaise(TokenRange.All, number: 1, id: 1);
            cluster.Remove("k", D, A, B, C);
        });

        Assert.Empty(await ExportAsync(cluster));
    });

    [Fact]
    public Task Deleted_key_should_not_return_whenever_an_outdated_owner_is_repaired_and_purged() => AtEveryStepAsync(async (cluster, step) =>
    {
        cluster.Store("k", Bytes(Old), A);
        cluster.Store("k", Bytes(Deleted), B, C);
        cluster.BeforeStep(step, () =>
        {
            cluster.Purges.TryRaise(TokenRange.All, number: 1, id: 1);
            cluster.Remove("k", A, B, C);
        });

        Assert.Empty(await ExportAsync(cluster));
    });

    [Fact]
    public Task Write_should_be_found_whenever_its_partition_moves_away() => AtEveryStepAsync(async (cluster, step) =>
    {
        cluster.Store("k", Bytes(New), B, C);
        cluster.BeforeStep(step, () =>
        {
            cluster.Store("k", Bytes(New), D, E);
            cluster.Remove("k", B, C);
            cluster.Ring = new Ring(cluster.Ring.Document with { Epoch = 4, Partitions = [new Partition([0, 3, 4], ChangedInEpoch: 4)] });
        });

        Assert.Equal("new", (await ExportAsync(cluster))["k"]);
    });

    [Fact]
    public async Task Export_should_fail_while_this_node_has_an_outdated_ring()
    {
        var failure = await Assert.ThrowsAsync<ExportException>(() => ExportAsync(new FakeExportSource { PeerEpoch = 4 }));

        Assert.Contains("The ring changed", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task Write_should_be_found_whenever_one_owner_fails() => AtEveryStepAsync(async (cluster, step) =>
    {
        cluster.Self = D;
        cluster.Store("k", Bytes(New), A, C);
        cluster.BeforeStep(step, () => cluster.Down.Add(A));

        Assert.Equal("new", (await ExportAsync(cluster))["k"]);
    });

    [Fact]
    public Task Export_should_not_omit_rows_that_an_owner_loses_while_another_is_down() => AtEveryStepAsync(async (cluster, step) =>
    {
        cluster.Down.Add(C);
        cluster.Store("k", Bytes(New), B, C);
        cluster.BeforeStep(step, () =>
        {
            cluster.Rebuilding.Add(B);
            cluster.Remove("k", B);
        });

        try
        {
            Assert.Equal("new", (await ExportAsync(cluster))["k"]);
            Assert.Empty(cluster.Rebuilding);
        }
        catch (ExportException failure)
        {
            Assert.Contains("n2 (rebuilding), n3 (unreachable)", failure.Message, StringComparison.Ordinal);
        }
    });

    [Theory]
    [InlineData(2, new[] { 4, 5 }, "acknowledged by 2 nodes, so some may exist only on nodes that cannot be read: n4 (unreachable), n5")]
    [InlineData(1, new[] { 3 }, "acknowledged by 1 node,")]
    [InlineData(3, new[] { 2, 3 }, "strong keys of partition 0 need a majority")]
    public async Task Export_should_fail_if_the_unreachable_nodes_could_hold_a_write(int writeQuorum, int[] down, string expected)
    {
        var cluster = new FakeExportSource(ring => ring with { WriteQuorum = writeQuorum });
        cluster.Down.UnionWith(down.Select(number => new ReplicaId((ulong)number)));

        Assert.Contains(expected, (await Assert.ThrowsAsync<ExportException>(() => ExportAsync(cluster))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Strong_key_should_have_the_chosen_value_and_not_a_later_proposal()
    {
        var cluster = new FakeExportSource();
        cluster.Store("strong/k", Accepted(round: 1, "chosen"), B, C);
        cluster.Store("strong/k", Accepted(round: 2, "proposed"), A);
        Assert.Equal("chosen", (await ExportAsync(cluster))["strong/k"]);

        // Without C, either value may have been chosen, and only consensus can tell.
        cluster.Down.Add(C);
        cluster.Chosen = new Register { IsDeleted = false, Value = "decided"u8.ToArray(), Revision = 7 };
        Assert.Equal("decided", (await ExportAsync(cluster))["strong/k"]);
        Assert.Equal(7UL, ExportedRange.Read(await ResponseAsync(new RangeExport(cluster), TokenRange.All, [])).HighestRevision);
    }

    [Theory]
    [InlineData("strong/k", Snapshot, null, "image")]
    [InlineData("strong/k", Snapshot - 1, null, "current")]
    [InlineData("strong/k", Snapshot - 1, 0UL, "resolved")]
    [InlineData("strong/k", Snapshot - 1, Snapshot, "current")]
    [InlineData("strong/k", Snapshot, Snapshot, "image")]
    [InlineData("ordinary", Snapshot - 1, 0UL, "current")]
    public async Task Key_should_be_exported_as_of_the_snapshot_without_transaction_state(string key, ulong image, ulong? intent, string expected)
    {
        var cluster = new FakeExportSource { Chosen = Holding("resolved", 3) };
        var register = Holding("current", 2) with
        {
            Image = new BeforeImage(image, Holding("image", 1)),
            Intent = intent is null ? null : new Intent(new(Guid.NewGuid(), 1)) { Changes = 1, Snapshot = intent.Value, StagedBy = new(Guid.NewGuid(), 1) },
        };
        cluster.Store(key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(2, 1), register)), A, B, C);

        var response = await ResponseAsync(new RangeExport(cluster), TokenRange.All, []);

        var record = Assert.Single(Assert.Single(EntriesOf(response)).Rows).Record;
        Assert.Equal((expected, false), (Describe(RecordCodec.Decode(record)), RecordOutline.Of(record.Span).HasTransactionState));
        Assert.InRange(ExportedRange.Read(response).HighestRevision, 2UL, 3UL);

        static Register Holding(string value, ulong revision) => new() { IsDeleted = false, Value = Encoding.UTF8.GetBytes(value), Revision = revision };
    }

    [Fact]
    public async Task Response_should_contain_only_what_differs_from_the_known_digests()
    {
        var cluster = new FakeExportSource();
        foreach (var key in new[] { "same", "changed", "deleted", "purged" }) cluster.Store(key, Bytes(Old), A, B, C);
        var known = EntriesOf(await ResponseAsync(new RangeExport(cluster), TokenRange.All, []))
            .Select(entry => new EntryDigest(entry.Token, entry.Digest)).ToArray();
        cluster.Store("changed", Bytes(New), A, B);
        cluster.Store("deleted", Bytes(Deleted), B, C);
        cluster.Store("added", Bytes(New), B, C);
        cluster.Remove("purged", A, B, C);

        var response = await ResponseAsync(new RangeExport(cluster), TokenRange.All, known);

        Assert.Equal(3, ExportedRange.Read(response).Keys);
        (string Key, bool IsRemoval)[] expected = [("changed", false), ("added", false), ("deleted", true), ("purged", true)];
        Assert.Equal(
            expected.Select(change => (Token.Of(Encoding.UTF8.GetBytes(change.Key)).Value, change.IsRemoval)).Order(),
            EntriesOf(response).Select(entry => (entry.Token, entry.IsRemoval)));
    }

    [Fact]
    public Task Small_responses_should_add_up_to_the_merge_of_all_copies() => Seeded.RunAsync(40, async seed =>
    {
        var random = new Random(seed);
        var cluster = new FakeExportSource { HasTrees = seed % 4 != 0, Self = seed % 2 == 0 ? B : E };
        Record[] versions = [Old, New, Deleted, Write(Old, C, "other")];
        var (expected, divergence) = (new Dictionary<string, string>(), random.NextDouble() * random.NextDouble());
        for (var key = 0; key < 60; key++)
        {
            Record? merged = null;
            foreach (var member in new[] { A, B, C, D, E })
            {
                var record = random.NextDouble() < divergence ? versions.ElementAtOrDefault(random.Next(6)) : member.Value <= 3 ? Old : null;
                if (record is null) continue;
                cluster.Store($"k{key}", Bytes(record), member);
                merged = Record.Merge(merged ?? record, record);
            }

            if (merged?.IsGone(expiredBy: null) == false) expected[$"k{key}"] = Describe(merged);
        }

        Assert.Equal(expected, await ExportAsync(cluster, limitBytes: random.Next(1, 2_000)));
    });

    [Theory]
    [InlineData(0, true, 3, 3)]
    [InlineData(20, true, 3, 3)]
    [InlineData(3, false, 4, 6)]
    [InlineData(20, false, 4, 20)]
    public async Task Incremental_export_should_read_only_the_changes(int flushes, bool areLastChangesRight, int fewestRows, int mostRows)
    {
        var (cluster, backup) = (new FakeExportSource(), new IncrementalExports(Snapshot));
        for (var key = 0; key < 500; key++) cluster.Store($"k{key}", Bytes(key % 10 == 9 ? Deleted : Old), A, B, C);
        cluster.Store("\0akkakv/last-backup", Bytes(Old), A, B, C);
        cluster.Store("strong/k", Accepted(round: 1, "chosen"), A, B, C);
        await backup.UpdateAsync(cluster);
        cluster.Flush(20);
        var before = cluster.StreamedRows;
        Assert.Equal(451, (await backup.UpdateAsync(cluster)).Count);
        Assert.Equal(before, cluster.StreamedRows);
        cluster.Store("k1", Bytes(New), A, B, C);
        cluster.Store("k2", Bytes(Deleted), A, B, C);
        cluster.Remove("k3", A, B, C);
        cluster.Flush(flushes);
        if (!areLastChangesRight) cluster.NoteLastChange("k1", isRemoved: true, A);

        var rows = await backup.UpdateAsync(cluster);

        Assert.Equal(("new", false, false, 449), (rows["k1"], rows.ContainsKey("k2"), rows.ContainsKey("k3"), rows.Count));
        Assert.InRange(cluster.StreamedRows - before, fewestRows, mostRows);
    }

    [Fact]
    public async Task Before_image_should_be_replaced_in_the_next_backup_although_its_record_is_unchanged()
    {
        var (cluster, backup) = (new FakeExportSource(), new IncrementalExports(Snapshot));
        var image = new Register { IsDeleted = false, Value = "image"u8.ToArray(), Revision = 1 };
        var register = image with { Value = "current"u8.ToArray(), Revision = 2, Image = new BeforeImage(Snapshot, image) };
        cluster.Store("other", Bytes(Old), A, B, C);
        cluster.Store("strong/k", RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(2, 1), register)), A, B, C);
        Assert.Equal("image", (await backup.UpdateAsync(cluster))["strong/k"]);

        backup.Snapshot++;

        Assert.Equal("current", (await backup.UpdateAsync(cluster))["strong/k"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Incremental_export_should_find_a_write_whenever_it_is_handed_off_or_an_owner_fails(bool isHandoff) =>
        AtEveryStepAsync(async (cluster, step) =>
        {
            var (earlier, backup) = (new FakeExportSource(), new IncrementalExports(Snapshot));
            earlier.Store("k", Bytes(Old), A, B, C);
            await backup.UpdateAsync(earlier);
            cluster.Store("k", Bytes(Old), A, B);
            cluster.Store("k", Bytes(New), C, isHandoff ? D : A);
            if (isHandoff) cluster.Down.Add(C);
            cluster.BeforeStep(step, () =>
            {
                if (isHandoff) cluster.Store("k", Bytes(New), B);
                else cluster.Down.Add(A);
                cluster.Remove("k", D);
            });

            Assert.Equal("new", (await backup.UpdateAsync(cluster))["k"]);
        });

    [Fact]
    [Soak("backup")]
    public Task Incremental_exports_should_equal_a_full_export() => Seeded.RunAsync(75, async seed =>
    {
        var (random, backup) = (new Random(seed), new IncrementalExports(Snapshot));
        var cluster = new FakeExportSource { Chosen = new Register { IsDeleted = false, Value = "decided"u8.ToArray(), Revision = 7 } };
        Record[] versions = [Old, New, Deleted, Write(Old, C, "other")];
        var keys = random.Next(1, 600);
        for (var key = 0; key < keys; key++) cluster.Store($"k{key}", Bytes(Old), A, B, C);
        for (var round = 0; round < 6; round++)
        {
            for (var change = random.Next(20); change > 0; change--)
            {
                var (isStrong, version) = (random.Next(4) == 0, random.Next(versions.Length));
                var key = isStrong ? $"strong/{random.Next(5)}" : $"k{random.Next(keys + 5)}";
                ReplicaId[] members = random.Next(2) == 0 ? [A, B, C] : [.. new[] { A, B, C, D, E }.Where(_ => random.Next(3) == 0)];
                if (random.Next(4) == 0) cluster.Remove(key, members);
                else cluster.Store(key, isStrong ? Accepted((ulong)version + 1, $"round {version}") : Bytes(versions[version]), members);
                if (random.Next(4) == 0) cluster.NoteLastChange(key, isRemoved: random.Next(2) == 0, A, B, C);
                cluster.Flush(random.Next(8) / 6);
            }

            (cluster.Self, cluster.HasTrees) = (random.Next(2) == 0 ? B : E, random.Next(8) > 0);
            cluster.Down.Clear();
            if (random.Next(4) == 0) cluster.Down.Add(random.Next(2) == 0 ? A : C);
            var limitBytes = random.Next(2) == 0 ? random.Next(1, 3_000) : ExportedRange.LimitBytes;
            Assert.Equal(await ExportAsync(cluster), await backup.UpdateAsync(cluster, limitBytes));
        }
    });

    /// <summary>Repeats a test with a change before each request in turn, until the export makes no further request.</summary>
    private static async Task AtEveryStepAsync(Func<FakeExportSource, int, Task> test)
    {
        for (var step = 0; ; step++)
        {
            var cluster = new FakeExportSource();
            await test(cluster, step);
            if (cluster.Steps > step) continue;
            Assert.True(step > 5);
            return;
        }
    }

    private static async Task<Dictionary<string, string>> ExportAsync(FakeExportSource cluster, int limitBytes = ExportedRange.LimitBytes)
    {
        var rows = new Dictionary<string, string>();
        for (var range = TokenRange.All; ;)
        {
            var response = await ResponseAsync(new RangeExport(cluster, limitBytes), range, []);
            foreach (var row in EntriesOf(response).SelectMany(entry => entry.Rows))
                rows.Add(Encoding.UTF8.GetString(row.Key.Span), Describe(RecordCodec.Decode(row.Record)));
            var header = ExportedRange.Read(response);
            Assert.InRange(header.BytesRead, 0, limitBytes + 200L);
            if (header.Last == ulong.MaxValue) return rows;
            range = range with { First = new Token(header.Last + 1) };
        }
    }

    private static async Task<byte[]> ResponseAsync(RangeExport export, TokenRange range, EntryDigest[] known)
    {
        byte[] response = [];
        var request = new ExportRequest(range, Snapshot, Array.ConvertAll(known, TokenState.Of));
        await export.RunAsync(request, body => Task.FromResult(response = body.ToArray()), CancellationToken.None);
        return response;
    }

    private static IEnumerable<BackupEntry> EntriesOf(byte[] response)
    {
        for (ReadOnlyMemory<byte> rest = response.AsMemory(ExportedRange.Bytes); !rest.IsEmpty;) yield return BackupEntry.Read(ref rest);
    }

    private static byte[] Bytes(Record record) => RecordCodec.Encode(record);

    private static byte[] Accepted(ulong round, string value) => RegisterCodec.Encode(RegisterRecord.Proposed(
        new Ballot(round, 1), new Register { IsDeleted = false, Value = Encoding.UTF8.GetBytes(value), Revision = round }));

    private static Record Write(Record? before, ReplicaId writer, string? value) => Record.Write(
        before, before?.Vector ?? VersionVector.Empty, new Sibling
        {
            Dot = new Dot(new VersionActor(writer, value is null ? 2u : 1u), 1),
            WriteId = new WriteId(Guid.NewGuid(), 1),
            Timestamp = new HybridTimestamp(1),
            IsTombstone = value is null,
            Value = Encoding.UTF8.GetBytes(value ?? ""),
        });
}
