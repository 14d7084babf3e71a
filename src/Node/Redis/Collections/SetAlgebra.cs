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
    /// <summary>The approximate size of the members. A sorted set stores each one twice.</summary>
    public long Bytes => Members.Collection.Tree.Root.Measure().Bytes / (Sorted is null ? 1 : 2);

    private SortedSetTree? Sorted => Members.Collection.Type == CollectionType.SortedSet ? new(Members.Collection) : null;

    public List<ScoredMember> ReadAll()
    {
        var weight = Weight;
        return Sorted is { } set
            ? set.Range(0, set.Count).ConvertAll(member => member with { Score = weight * member.Score })
            : Members.ReadAll().ConvertAll(member => new ScoredMember(member.Key, weight));
    }

    public double? ScoreOf(ReadOnlyMemory<byte> member)
    {
        if (Sorted is { } set) return Weight * set.ScoreOf(member);
        return Members.Contains(member) ? Weight : null;
    }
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
        RangeSize.Check(operands.Sum(operand => operand.Members.Count), operands.Sum(operand => operand.Bytes));
        var scores = new Dictionary<ReadOnlyMemory<byte>, double>(KeyComparer.Instance);
        foreach (var (member, score) in operands.SelectMany(operand => operand.ReadAll()))
            scores[member] = Valid(scores.TryGetValue(member, out var earlier) ? aggregate(earlier, Valid(score)) : score);
        return [.. scores.Select(entry => new ScoredMember(entry.Key, entry.Value))];
    }

    /// <summary>Infinity times zero, and the sum of opposite infinities, count as zero.</summary>
    private static double Valid(double score) => double.IsNaN(score) ? 0 : score;
}
