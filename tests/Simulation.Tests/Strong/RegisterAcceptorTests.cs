using System.Text;
using AkkaKv.Protocol;
using CsCheck;

namespace AkkaKv.Simulation.Tests;

/// <summary>One replica's votes on a strong key, and the row that it stores.</summary>
public sealed class RegisterAcceptorTests
{
    private static readonly ReadOnlyMemory<byte> Key = "key"u8.ToArray();

    private static readonly Gen<Ballot> Ballots = Gen.Select(Gen.ULong[1, 9], Gen.ULong[1, 3], (round, process) => new Ballot(round, process));

    private static readonly Gen<RememberedWrite> Writes = Gen.Select(
        Gen.Guid, Gen.ULong, Gen.Bool, (writer, stamp, isMade) => new RememberedWrite(writer, stamp, new RegisterResponse(isMade, stamp % 7)));

    private static readonly Gen<Register> Registers =
        from revision in Gen.ULong[0, 9]
        from value in Gen.String.Null()
        from end in Gen.Long[1, 1_000_000].Nullable()
        from writes in Writes.Array[0, 4]
        select new Register
        {
            Revision = revision,
            IsDeleted = value is null,
            Value = UnicodeText.ToUtf8(string.Concat((value ?? "").Where(char.IsAscii))),
            ContentType = value is null ? "" : "text/plain",
            ExpiresAtUnixMilliseconds = value is null ? null : end,
            WrittenBy = new WriteId(new Guid(1, 2, 3, new byte[8]), revision),
            ForgottenUpTo = revision,
            Remembered = [.. writes],
        };

    private static readonly Gen<RegisterRecord> Records = Gen.Select(
        Ballots, Ballots.Nullable(), Registers, (promised, accepted, register) => new RegisterRecord(promised, accepted ?? default, register));

    [Fact]
    public void Promise_should_reject_lower_ballots()
    {
        var owner = new Owner();
        Assert.True(owner.Prepare(new Ballot(2, 5)));
        Assert.False(owner.Prepare(new Ballot(2, 4)));
        Assert.False(owner.Accept(new Ballot(1, 9), "a"));
        Assert.True(owner.Accept(new Ballot(2, 5), "a"));
        Assert.Equal("a", owner.Value);
    }

    [Fact]
    public void Promise_should_reject_a_higher_ballot_that_shares_the_counter()
    {
        var (first, colliding, distinct) = (new Ballot(2, 5), new Ballot(2, 6), new Ballot(2, ulong.MaxValue));
        Assert.Equal(RegisterCodec.CounterOf(first), RegisterCodec.CounterOf(colliding));

        var owner = new Owner();
        Assert.True(owner.Prepare(first));
        Assert.False(owner.Prepare(colliding));
        Assert.True(owner.Prepare(distinct));
    }

    [Fact]
    public void Accept_should_promise_the_next_ballot()
    {
        var owner = new Owner();
        Assert.True(owner.Accept(new Ballot(2, 5), "a"));
        Assert.False(owner.Prepare(new Ballot(3, 4)));
        Assert.True(owner.Accept(new Ballot(3, 5), "b"));
        Assert.Equal("b", owner.Value);
    }

    [Fact]
    public void Accept_should_be_idempotent()
    {
        var owner = new Owner();
        Assert.True(owner.Accept(new Ballot(2, 5), "a"));
        Assert.True(owner.Prepare(new Ballot(7, 1)));
        Assert.True(owner.Accept(new Ballot(2, 5), "a"));
        Assert.False(owner.Accept(new Ballot(3, 5), "b"));
        Assert.Equal(new Ballot(7, 1), owner.Record.Promised);
    }

    [Fact]
    public void Accepted_ballot_should_not_be_prepared_again()
    {
        var owner = new Owner();
        Assert.True(owner.Accept(new Ballot(2, 5), "a"));
        Assert.False(owner.Prepare(new Ballot(2, 5)));
    }

    [Fact]
    public void Purged_key_should_accept_only_higher_rounds()
    {
        var owner = new Owner { Floor = new RegisterFloor(Round: 4, Stamp: 9, Revision: 6) };
        Assert.False(owner.Prepare(new Ballot(4, 5)));
        Assert.False(owner.Accept(new Ballot(4, 5), "a"));
        Assert.True(owner.Prepare(new Ballot(5, 1)));
        Assert.Equal((6ul, 9ul), (owner.Record.Register.Revision, owner.Record.Register.ForgottenUpTo));
    }

    [Fact]
    public void Rejection_should_name_the_promise()
    {
        var owner = new Owner();
        owner.Prepare(new Ballot(7, 1));
        Assert.Equal(new RegisterVote(false, new Ballot(7, 1)), owner.Take(new RegisterPrepare(Key, new Ballot(3, 1))));
    }

    [Fact]
    public void Query_should_show_an_open_promise_and_change_nothing()
    {
        var owner = new Owner();
        owner.Accept(new Ballot(2, 5), "a");
        owner.Prepare(new Ballot(7, 1));
        var vote = owner.Take(new RegisterQuery(Key));
        Assert.Equal((new Ballot(7, 1), new Ballot(2, 5)), (RegisterCodec.Decode(vote.Record).Promised, RegisterCodec.Decode(vote.Record).Accepted));
        Assert.True(owner.Accept(new Ballot(7, 1), "b"));
    }

    /// <summary>A repair is a delayed accept.</summary>
    [Fact]
    public void Repair_should_obey_promises()
    {
        var (from, to) = (new Owner(), new Owner());
        from.Accept(new Ballot(5, 5), "new");
        to.Accept(new Ballot(2, 5), "old");
        to.Prepare(new Ballot(6, 1));
        Assert.Equal((null, true), RegisterAcceptor.Repair(from.Row, to.Row, default));
        from.Accept(new Ballot(6, 5), "newer");
        Assert.Equal(new Ballot(6, 5), RegisterCodec.Decode(RegisterAcceptor.Repair(from.Row, to.Row, default).Row!.Value).Accepted);
        Assert.Equal((null, false), RegisterAcceptor.Repair(to.Row, from.Row, default));
        Assert.Equal((null, false), RegisterAcceptor.Repair(from.Row, from.Row, default));
    }

    [Fact]
    public void Repair_should_copy_a_bare_promise_so_that_Merkle_trees_converge()
    {
        var (from, to) = (new Owner(), new Owner());
        from.Prepare(new Ballot(6, 1));
        var row = RegisterAcceptor.Repair(from.Row, null, new RegisterFloor(Round: 8, Stamp: 0, Revision: 3)).Row!.Value;
        Assert.Equal(RecordHashReader.Hash(from.Row, Key.Span), RecordHashReader.Hash(row, Key.Span));
        Assert.Equal((new Ballot(8, ulong.MaxValue), 3ul), (RegisterCodec.Decode(row).Promised, RegisterCodec.Decode(row).Register.Revision));

        to.Accept(new Ballot(2, 5), "old");
        Assert.Equal((null, false), RegisterAcceptor.Repair(from.Row, to.Row, default));
    }

    [Fact]
    public void Record_should_round_trip() => Records.Sample(record =>
    {
        var register = record.Register;
        var back = RegisterCodec.Decode(RegisterCodec.Encode(record));
        Assert.Equal((record.Promised, record.Accepted), (back.Promised, back.Accepted));
        Assert.Equal(register.Value.ToArray(), back.Register.Value.ToArray());
        Assert.Equal(register.Remembered, back.Register.Remembered.AsEnumerable());
        Assert.Equal(register with { Value = default, Remembered = [] }, back.Register with { Value = default, Remembered = [] });
    });

    [Fact]
    public void Record_should_start_with_its_ordinary_encoding() => Records.Sample(record =>
    {
        var ordinary = RecordCodec.Encode(RegisterCodec.OrdinaryOf(record));
        Assert.Equal(ordinary, RegisterCodec.Encode(record)[..ordinary.Length]);
    });

    [Fact]
    public void Remembered_writes_should_match_a_list() => Gen.Select(Gen.Int[0, 5], Gen.ULong[0, 9], Gen.Long, Gen.Bool).Array[1, 30].Sample(steps =>
    {
        var (writes, model) = (default(RememberedWrites), new List<RememberedWrite>());
        foreach (var (number, stamp, sum, isRemoved) in steps)
        {
            var write = new RememberedWrite(new Guid(number, 0, 0, new byte[8]), stamp, new RegisterResponse(true, stamp) { Number = sum });
            Assert.Equal(model.Cast<RememberedWrite?>().SingleOrDefault(old => old!.Value.Writer == write.Writer), writes.Find(write.Writer));
            model.RemoveAll(old => old.Writer == write.Writer);
            if (!isRemoved) model.Add(write);
            writes = isRemoved ? writes.Without(write.Writer) : writes.With(write);

            Assert.Equal(model, writes.AsEnumerable());
            Assert.Equal((model.Count, model.Count), (writes.Count, RememberedWrites.Wrap(writes.Encoded.ToArray()).Count));
            if (model.Count > 0) Assert.Equal((model.MinBy(old => old.Stamp), model.Max(old => old.Stamp)), (writes.Oldest(), writes.HighestStamp()));
        }
    });

    /// <summary>The coordinator reads the remembered writes later, where an exception would fail unrelated requests.</summary>
    [Fact]
    public void Corrupt_record_should_be_rejected_when_it_is_decoded_or_not_at_all() => Gen.Select(Records, Gen.Int[0, 9_999], Gen.Byte).Sample(
        (record, place, value) =>
        {
            var bytes = RegisterCodec.Encode(record);
            bytes[place % bytes.Length] = value;
            Register register;
            try
            {
                register = RegisterCodec.Decode(bytes).Register;
            }
            catch (InvalidDataException)
            {
                return;
            }

            RecordCodec.Decode(bytes);
            Assert.Equal(register.Remembered.Count, register.Remembered.Count(write => register.Remembered.Find(write.Writer) is not null));
        },
        iter: 5_000);

    /// <summary>Merkle trees, scans and SSTables treat the row like any other.</summary>
    [Fact]
    public void Row_should_be_an_ordinary_record_whose_hash_changes_with_the_accepted_ballot()
    {
        var register = new Register { IsDeleted = false, Value = "a"u8.ToArray(), Revision = 3 };
        var bytes = RegisterCodec.Encode(new RegisterRecord(new Ballot(4, 9), new Ballot(3, 9), register));
        var promised = RegisterCodec.Encode(new RegisterRecord(new Ballot(8, 1), new Ballot(3, 9), register));
        var accepted = RegisterCodec.Encode(new RegisterRecord(new Ballot(8, 1), new Ballot(7, 1), register));
        Assert.Equal("a", Encoding.UTF8.GetString(RecordCodec.Decode(bytes).Versions.Single().Value.Span));
        Assert.Equal(RecordHashReader.Hash(bytes, Key.Span), RecordHashReader.Hash(promised, Key.Span));
        Assert.NotEqual(RecordHashReader.Hash(bytes, Key.Span), RecordHashReader.Hash(accepted, Key.Span));
    }

    [Fact]
    public void Key_that_becomes_strong_should_keep_its_versions_until_a_write_replaces_them()
    {
        var before = Ordinary(3, 4);
        var owner = new Owner(RecordCodec.Encode(before));
        Assert.True(owner.Prepare(new Ballot(2, 5)));
        Assert.Equal(RecordHashReader.Hash(RecordCodec.Encode(before), Key.Span), RecordHashReader.Hash(owner.Row, Key.Span));
        Assert.Equal(before, owner.Record.Register.Before);

        // The versions are chosen unchanged, then replaced.
        Assert.True(owner.Take(new RegisterAccept(Key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(2, 5), owner.Record.Register)))).IsGranted);
        Assert.Equal((new Ballot(2, 5), before), (owner.Record.Accepted, owner.Record.Register.Before));
        var (next, _) = owner.Record.Register.Apply(new Put(Key, "new"u8.ToArray()) { WriteId = new WriteId(Guid.Empty, 7) }, isRepeated: false, now: 1);
        Assert.True(owner.Take(new RegisterAccept(Key, RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(3, 5), next)))).IsGranted);
        Assert.Null(owner.Record.Register.Before);

        // Once the key is ordinary again, the record supersedes all earlier copies.
        var after = RecordCodec.Decode(owner.Row);
        Assert.Equal(after, Record.Merge(after, before));
        Assert.Equal("new", Encoding.UTF8.GetString(Record.Merge(before, after).Versions.Single().Value.Span));
    }

    [Fact]
    public void Ordinary_copy_should_be_merged_until_a_register_is_accepted()
    {
        var owner = new Owner(RecordCodec.Encode(Ordinary(3)));
        owner.Prepare(new Ballot(2, 5));
        var both = RegisterCodec.Decode(RegisterAcceptor.Inherit(Ordinary(4), owner.Row)!.Value);
        Assert.Equal((new Ballot(2, 5), Ordinary(3, 4)), (both.Promised, both.Register.Before));
        owner.Accept(new Ballot(2, 5), "new");
        Assert.Null(RegisterAcceptor.Inherit(Ordinary(4), owner.Row));
    }

    [Fact]
    public void Formerly_strong_key_should_accept_only_later_rounds()
    {
        var owner = new Owner();
        owner.Accept(new Ballot(9, 5), "strong");
        var again = new Owner(RecordCodec.Encode(RecordCodec.Decode(owner.Row)));
        Assert.False(again.Prepare(new Ballot(9, 6)));
        Assert.True(again.Prepare(new Ballot(10, 1)));
    }

    /// <summary>A record with one concurrent version from each of these replicas.</summary>
    private static Record Ordinary(params ulong[] replicas)
    {
        var dots = replicas.Select(replica => new Dot(new VersionActor(new ReplicaId(replica), 1), 1)).ToList();
        return new Record(
            dots.Aggregate(VersionVector.Empty, (vector, dot) => vector.With(dot)),
            dots.Select(dot => new Sibling { Dot = dot, WriteId = new WriteId(Guid.Empty, dot.Actor.Replica.Value), Timestamp = default }));
    }

    /// <summary>A replica that keeps its row in memory.</summary>
    private sealed class Owner(byte[]? row = null)
    {
        private ReadOnlyMemory<byte>? _row = row is null ? default(ReadOnlyMemory<byte>?) : row;

        public RegisterFloor Floor { get; init; }

        public ReadOnlyMemory<byte> Row => _row!.Value;

        public RegisterRecord Record => RegisterCodec.Decode(_row!.Value);

        public string Value => Encoding.UTF8.GetString(Record.Register.Value.Span);

        public RegisterVote Take(RegisterRequest request)
        {
            var (vote, row) = RegisterAcceptor.Vote(request, _row, Floor);
            _row = row ?? _row;
            return vote;
        }

        public bool Prepare(Ballot ballot) => Take(new RegisterPrepare(Key, ballot)).IsGranted;

        public bool Accept(Ballot ballot, string value) => Take(new RegisterAccept(Key, RegisterCodec.Encode(
            RegisterRecord.Proposed(ballot, new Register { IsDeleted = false, Value = Encoding.UTF8.GetBytes(value) })))).IsGranted;
    }
}
