using CsCheck;

namespace AkkaKv.Protocol.Tests;

/// <summary>The algebraic laws of <see cref="Record"/>, over random histories with retries, data loss and late messages.</summary>
public class RecordAlgebraTests
{
    private const int Steps = 24;

    [Fact]
    public void Merge_is_commutative() => RecordHistory.Runs(Steps).SelectMany(run => Pick(run, 2).Select(picked => (run, picked))).Sample(
        (_, picked) => Record.Merge(picked[0].Record, picked[1].Record).Equals(Record.Merge(picked[1].Record, picked[0].Record)),
        iter: 8_000);

    [Fact]
    public void Merge_is_associative() => RecordHistory.Runs(Steps).SelectMany(run => Pick(run, 3).Select(picked => (run, picked))).Sample(
        (_, picked) =>
        {
            var (a, b, c) = (picked[0].Record, picked[1].Record, picked[2].Record);
            return Record.Merge(Record.Merge(a, b), c).Equals(Record.Merge(a, Record.Merge(b, c)));
        },
        iter: 8_000);

    [Fact]
    public void Merge_is_idempotent() => RecordHistory.Runs(Steps).SelectMany(run => Pick(run, 2).Select(picked => (run, picked))).Sample(
        (_, picked) =>
        {
            var merged = Record.Merge(picked[0].Record, picked[1].Record);
            var again = RecordCodec.Decode(RecordCodec.Encode(merged));
            return Record.Merge(merged, again).Equals(merged)
                && Record.Merge(merged, picked[0].Record).Equals(merged)
                && Record.Merge(picked[1].Record, merged).Equals(merged);
        },
        iter: 8_000);

    [Fact]
    public void A_superseding_plain_record_equals_the_merge()
    {
        var overwrites = 0;
        RecordHistory.Runs(Steps).SelectMany(run => Pick(run, 2).Select(picked => (run, picked))).Sample(
            (_, picked) =>
            {
                var (held, incoming) = (picked[0].Record, picked[1].Record);
                if (!PlainRecord.TryRead(RecordCodec.Encode(held), new VectorEntry[PlainRecord.EntryLimit], out var before)
                    || !PlainRecord.TryRead(RecordCodec.Encode(incoming), new VectorEntry[PlainRecord.EntryLimit], out var next)
                    || !next.Supersedes(before)) return true;
                Interlocked.Increment(ref overwrites);
                return Record.Merge(held, incoming).Equals(incoming);
            },
            iter: 8_000);
        Assert.True(overwrites > 100, $"{overwrites} of the pairs were overwrites");
    }

    [Fact]
    public void A_record_holds_exactly_the_writes_that_no_other_writes_past_contains() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state =>
            state.Record.Siblings.Select(sibling => sibling.Dot).SequenceEqual(state.Maximal.Select(e => e.Dot).Order())),
        iter: 6_000);

    [Fact]
    public void Merging_all_replicas_loses_no_maximal_write() => RecordHistory.Runs(Steps).Where(run => run.Final.Any()).Sample(
        run =>
        {
            var all = run.Final.Aggregate(RecordHistory.State.Merge);
            return all.Record.Siblings.Select(sibling => sibling.Dot).SequenceEqual(all.Maximal.Select(e => e.Dot).Order())
                && all.Record.Versions.Select(version => version.Dot).SequenceEqual(all.Shown);
        },
        iter: 8_000);

    [Fact]
    public void A_reader_is_always_shown_something() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state => state.Record.Versions.Any()), iter: 3_000);

    [Fact]
    public void The_vector_covers_exactly_what_was_seen() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state =>
            state.Record.Vector.Equals(Versions.Vector(state.History)) && state.History.All(state.Record.Vector.Covers)),
        iter: 3_000);

    [Fact]
    public void Two_records_with_the_same_hash_are_the_same_record() => RecordHistory.Runs(Steps).Sample(
        run =>
        {
            byte[] key = [1, 2, 3];
            return run.Reached.GroupBy(state => state.Record.Hash(key)).All(group =>
                group.All(state => Shell(state.Record).Equals(Shell(group.First().Record))));
        },
        iter: 3_000);

    /// <summary>Digest reads use this hash to avoid decoding the record.</summary>
    [Fact]
    public void The_hash_of_the_encoded_bytes_equals_the_record_hash() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state => RecordHashReader.Hash(RecordCodec.Encode(state.Record), "k"u8) == state.Record.Hash("k"u8)), iter: 3_000);

    [Fact]
    public void IsWith_agrees_with_With() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state => state.Record.Siblings.All(sibling =>
            state.Record.Vector.IsWith(sibling.Past, sibling.Dot) == state.Record.Vector.Equals(sibling.Past.With(sibling.Dot)))),
        iter: 3_000);

    /// <summary>Merkle trees, hints and digest reads must find no difference between compacted and uncompacted replicas.</summary>
    [Fact]
    public void Dropping_expired_values_changes_neither_hash_nor_what_supersedes_what() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state =>
            Shell(state.Record) is var shell
            && shell.Hash([1]) == state.Record.Hash([1])
            && shell.VersionsHash() == state.Record.VersionsHash()
            && shell.Vector.Equals(state.Record.Vector)
            && Record.Merge(state.Record, shell).Equals(shell)
            && Record.Merge(shell, state.Record).Equals(shell)),
        iter: 3_000);

    [Fact]
    public void The_last_write_does_not_depend_on_merge_order() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state =>
        {
            var winner = state.Record.Resolve(ConflictPolicy.LastWriteWins).Versions.Single().Dot;
            return state.Shown.Contains(winner)
                && state.Record.Siblings.Single(sibling => sibling.Dot == winner) is var won
                && state.Shown.Select(dot => state.Record.Siblings.Single(sibling => sibling.Dot == dot)).All(other =>
                    other.Timestamp < won.Timestamp || (other.Timestamp == won.Timestamp && other.Dot <= won.Dot));
        }),
        iter: 3_000);

    [Fact]
    public void The_last_write_is_returned_with_the_full_vector() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state =>
        {
            var shown = state.Record.Resolve(ConflictPolicy.LastWriteWins);
            return shown.Vector.Equals(state.Record.Vector)
                && (shown.Siblings.Length == state.Record.Siblings.Length || shown.VectorOf(shown.Versions.Single()).Equals(shown.Vector));
        }),
        iter: 1_000);

    [Fact]
    public void The_vector_of_a_version_covers_all_siblings_except_copies_of_the_other_versions() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.Select(state => state.Record).All(record => record.Versions.All(version =>
        {
            var others = record.Versions.Where(other => other.Dot != version.Dot).ToList();
            var expected = record.Siblings.Where(sibling => !others.Exists(sibling.IsSameWriteAs))
                .Aggregate(VersionVector.Empty, (seen, sibling) => seen.Merge(sibling.Past.With(sibling.Dot)));
            return record.VectorOf(version).Equals(expected);
        })),
        iter: 1_000);

    [Fact]
    public void The_earliest_expiry_is_found_without_decoding() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state =>
            RecordExpiry.EarliestOf(RecordCodec.Encode(state.Record)) == state.Record.Siblings.Min(sibling => sibling.ExpiresAtUnixMilliseconds)),
        iter: 1_000);

    [Fact]
    public void The_expiry_search_terminates_on_any_input() => Gen.Byte.Array[0, 64].Sample(
        garbage => _ = RecordExpiry.EarliestOf(garbage), iter: 20_000);

    [Fact]
    public void A_record_survives_encoding() => RecordHistory.Runs(Steps).Sample(
        run => run.Reached.All(state => RecordCodec.Decode(RecordCodec.Encode(state.Record)).Equals(state.Record)), iter: 3_000);

    private static Record Shell(Record record) => record.WithoutValuesExpiredBy(long.MaxValue);

    private static Gen<RecordHistory.State[]> Pick(RecordHistory run, int count) =>
        run.Reached.Count == 0
            ? Gen.Const(Enumerable.Repeat(Nothing, count).ToArray())
            : Gen.Int[0, run.Reached.Count - 1].Select(at => run.Reached[at]).Array[count];

    /// <summary>For a run in which nothing was written.</summary>
    private static RecordHistory.State Nothing { get; } =
        new(Record.Write(null, VersionVector.Empty, Versions.Of(Versions.Dot(Versions.Sx, 1), default)), [], []);
}
