/**
 * Returns the candidate most similar to a misspelled word, or undefined if none is similar. A third of the letters, or
 * two letters if that is more, may differ.
 */
export function closest(word: string, candidates: Iterable<string>): string | undefined {
  return closestWithin(Math.max(2, Math.floor(word.length / 3)), word, candidates);
}

/**
 * Like `closest`, for a key that may also belong to another program. Only two or three letters may
 * differ, because valid
 * keys such as `session.timeout.ms` and `request.timeout.ms` resemble each other.
 */
export function misspelled(key: string, candidates: Iterable<string>): string | undefined {
  return closestWithin(key.length < 15 ? 2 : 3, key, candidates);
}

function closestWithin(distanceMax: number, word: string, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = distanceMax + 1;
  for (const candidate of candidates) {
    if (Math.abs(candidate.length - word.length) >= bestDistance) continue;
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase(), bestDistance);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/**
 * Levenshtein distance, computed row by row. Stops at `limit` to bound the cost, because the input comes from clients.
 */
function editDistance(a: string, b: string, limit: number): number {
  let previous = [0];
  for (let j = 1; j <= b.length; j++) previous.push(j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = (previous[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min(substitution, (previous[j] as number) + 1, (row[j - 1] as number) + 1));
    }
    if (Math.min(...row) >= limit) return limit;
    previous = row;
  }
  return previous[b.length] as number;
}
