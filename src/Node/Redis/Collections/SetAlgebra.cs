using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal enum SetOperation
{
    Union,
    Inter,
    Diff,
}

/// <summary>A set or sorted set as the input of a <see cref="SetOperation"/>. The members of a set have the score 1.</summary>
internal readonly record struct SetOperand(MemberIndex Members, double Weight = 1)
{
    public List<ScoredMember> ReadAll() => Members.ReadAll().ConvertAll(Weigh);

    public double? ScoreOf(ReadOnlyMemory<byte> member) => Members.Get(member) is { } data ? Weigh(new(member, data)).Score : null;

    private ScoredMember Weigh(TreeEntry member) =>
        new(member.Key, Weight * (member.Value.IsEmpty ? 1 : SortedSetTree.Decode(member).Score));
}

/// <summary>Unions, intersections and differences. The latter two read only one operand in full.</summary>
internal static class SetAlgebra
{
    public static List<ScoredMember> Combine(SetOperation operation, List<SetOperand> operands, Func<double, double, double> aggregate)
    {
        if (operation != SetOperation.Diff) operands = [.. operands.OrderBy(operand => operand.Members.Count)];
        if (operation == SetOperation.Union) return Unite(operands, aggregate);
        var result = operands[0].ReadAll().ConvertAll(member => member with { Score = Valid(member.Score) });
        foreach (var other in operands.Skip(1))
        {
            other.Members.Prefetch(result.Select(member => member.Member));
            var kept = new List<ScoredMember>();
            foreach (var member in result)
            {
                var score = other.ScoreOf(member.Member);
                if (score.HasValue != (operation == SetOperation.Inter)) continue;
                kept.Add(score is null ? member : member with { Score = Valid(aggregate(member.Score, score.Value)) });
            }

            result = kept;
        }

        return result;
    }

    private static List<ScoredMember> Unite(List<SetOperand> operands, Func<double, double, double> aggregate)
    {
        if (operands.Sum(operand => operand.Members.Collection.Tree.Root.Measure().Bytes) > PagedTree.MaximumReadBytes)
            throw new CollectionException($"The sets of a union exceed {PagedTree.MaximumReadBytes >> 20} MiB. Nothing was changed.");
        var scores = new Dictionary<ReadOnlyMemory<byte>, double>(KeyComparer.Instance);
        foreach (var (member, score) in operands.SelectMany(operand => operand.ReadAll()))
            scores[member] = Valid(scores.TryGetValue(member, out var earlier) ? aggregate(earlier, Valid(score)) : score);
        return [.. scores.Select(entry => new ScoredMember(entry.Key, entry.Value))];
    }

    /// <summary>Infinity times zero, and the sum of opposite infinities, count as zero.</summary>
    private static double Valid(double score) => double.IsNaN(score) ? 0 : score;
}
